#!/usr/bin/env bash
# Runs the pinned version of a development tool, first installing it into .build/tools if necessary.
#
#   tool.sh TOOL [ARGUMENT...]   the tools are listed in `versions` below
#   tool.sh --path TOOL   installs the tool, and prints its path instead of running it
set -euo pipefail
root=$(cd "$(dirname "$0")/../.." && pwd)

kubernetes=1.34.3
declare -A versions=([golangci-lint]=2.12.2 [gotestsum]=1.13.0 [helm]=4.2.0 [minio]=2025.01.20.14.49.07 [ruff]=0.16.9 [mypy]=2.3.0
  [etcd]=3.4.16 [kube-apiserver]=$kubernetes [kubectl]=$kubernetes [coredns]=1.8.4
  [docker-compose]=5.5.1 [actionlint]=1.7.12 [govulncheck]=1.11.0 [eslint]=10.17.0)
declare -A go_packages=(
  [actionlint]=github.com/rhysd/actionlint/cmd/actionlint
  [golangci-lint]=github.com/golangci/golangci-lint/v2/cmd/golangci-lint
  [gotestsum]=gotest.tools/gotestsum
  [govulncheck]=golang.org/x/vuln/cmd/govulncheck
  [helm]=helm.sh/helm/v4/cmd/helm
)
declare -A conda_packages=([helm]=kubernetes-helm [minio]=minio-server [etcd]=etcd [kube-apiserver]=kubernetes-server
  [kubectl]=kubernetes-client [coredns]=coredns [docker-compose]=docker-compose)

action="exec"
if [[ ${1:-} == --path ]]; then
  action="echo"
  shift
fi
name=${1:-none}
version=${versions[$name]:-}
[[ -n $version ]] || { echo "error: '$name' is not one of: ${!versions[*]}" >&2; exit 2; }
shift
dir=$root/.build/tools/$name-$version

# Prefer conda-forge's prebuilt binaries, because building a tool takes minutes (except for gotestsum and
# govulncheck). Build with -trimpath, as make build does, to share the compiled standard library.
install() {
  if [[ $name == eslint ]]; then
    command -v npm >/dev/null || "$root/scripts/bootstrap.sh" npm
    npm install --global --silent --ignore-scripts --prefix "$dir" "$name@$version"
  elif [[ $name != gotestsum && $name != govulncheck ]] && command -v micromamba >/dev/null; then
    micromamba create --yes --quiet --prefix "$dir" --channel conda-forge "${conda_packages[$name]:-$name}=$version"
  elif [[ -n ${go_packages[$name]:-} ]]; then
    GOBIN=$dir/bin go install -trimpath "${go_packages[$name]}@v$version"
  elif [[ -n ${conda_packages[$name]:-} ]]; then
    echo "$name comes from conda-forge, which needs micromamba"
    return 1
  else
    "$root/scripts/bootstrap.sh" python3-venv && python3 -m venv "$dir" && "$dir/bin/pip" install --quiet "$name==$version"
  fi
}

if [[ ! -e $dir/installed ]]; then
  echo "installing $name $version" >&2
  rm -rf "$dir"
  install >&2 || { echo "error: $name $version could not be installed, and the tests need it" >&2; exit 1; }
  touch "$dir/installed"
fi
"$action" "$dir/bin/$name" "$@"
