# shellcheck shell=bash disable=SC2154
# Starts a Docker engine. init.sh reads this file with `source`.

mkdir -p "$HOME/.docker/cli-plugins"
ln -s "$(command -v docker-compose)" "$HOME/.docker/cli-plugins"
ln -s /usr/sbin/xtables-nft-multi "$work/bin/iptables"
start dockerd --data-root "$work/docker" --exec-opt native.cgroupdriver=cgroupfs
await docker info
docker version --format 'Docker {{.Server.Version}}'
