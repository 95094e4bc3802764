#!/usr/bin/env bash
# Gives the image of bin/packages to skopeo in both of its formats, and runs the servers and the shell with nothing but
# the image's files, as its user. Needs root; package.sh runs this.
set -Eeuo pipefail
cd "$(dirname "$0")/../.."
# In these namespaces nothing else is reachable, and the servers end with the script.
[[ ${1:-} == --inside ]] || exec unshare --net --pid --mount-proc --kill-child test/deploy/package-image.sh --inside

work=$(mktemp -d)
root=$work/root
mkdir -p "$root/proc"
mount -t proc proc "$root/proc"
trap 'umount --lazy "$root/proc"; rm -rf --one-file-system "$work"' EXIT
trap 'echo "FAIL: line $LINENO: $BASH_COMMAND"' ERR

echo '--- the image'
image=$(echo bin/packages/arion_*.image.tar)
name=arion:$(cut -d_ -f2 <<<"$image")
skopeo copy --quiet "docker-archive:$image:$name" "dir:$work/classic"
skopeo copy --quiet "oci-archive:$image:$name" "dir:$work/oci"
layer=$(skopeo inspect --format '{{index .Layers 0}}' "dir:$work/classic")
user=$(skopeo inspect --config --format '{{.Config.User}}' "dir:$work/classic")
tar -xf "$work/classic/${layer#sha256:}" -C "$root"

cmp bin/static/arion "$root/usr/bin/arion"
cmp LICENSE "$root/usr/share/doc/arion/LICENSE"
cmp {bin/packages,"$root/usr/share/doc/arion"}/THIRD-PARTY-NOTICES.txt
public=(/usr/share/ca-certificates/mozilla/*.crt)
[[ $(grep -c 'BEGIN CERTIFICATE' "$root/etc/ssl/certs/ca-certificates.crt") == "${#public[@]}" ]]

ip link set lo up
inside=(env -i "$(command -v chroot)" --userspec "$user:$user" "$root" /usr/bin/arion)
for role in meta replica; do
  sed 's|/var/lib/arion/|/data/|' "deploy/package/$role.toml" >"$root/$role.toml"
  "${inside[@]}" "$role" --config "/$role.toml" 2>"$work/$role.log" &
done
until "${inside[@]}" table create t >"$work/create.log" 2>&1; do
  ((SECONDS < 60)) || { tail "$work"/*.log && false; }
  sleep 0.2
done
# This import needs /tmp and the time zones.
printf 'id,n\nu1,7\n' | "${inside[@]}" --table t import - --format csv --hash_key_column id --document --types auto --time_zone Europe/Berlin
[[ $("${inside[@]}" --table t scan u1) == *:7* ]]
kill %1 %2
wait
