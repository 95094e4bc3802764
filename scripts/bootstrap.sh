#!/usr/bin/env bash
# Installs what this machine lacks for building Arion: a C++ compiler, RocksDB, Lua and Go. It uses
# apt, dnf or Homebrew, and elsewhere lists what is missing. Quick and silent when nothing is.
#
#   bootstrap.sh [PACKAGE]...          further packages, by Debian's names; only apt installs those
#   bootstrap.sh --later PACKAGE...    only checks that a later call will be able to install these further packages
#   bootstrap.sh --optional PACKAGE    installs only that, and only if it takes no password
#
# This runs under the bash 3.2 of macOS too, so it has no associative arrays and no mapfile.
set -euo pipefail
cd "$(dirname "$0")/.."

source scripts/versions.sh
go_wanted=${go_oldest%.*}
# The oldest that replica/engine/rocks is written for.
rocksdb_wanted=7.8
# As in lua.Release.
lua_mended=8

# As in the Makefile.
PATH=$PWD/.build/go/bin:$PATH:/usr/local/go/bin
export LIBRARY_PATH=$PWD/.build/lib${LIBRARY_PATH:+:$LIBRARY_PATH}

in_container='Or use a container: see docs/start/install.md, On other systems.'

fail() {
  printf 'error: %s\n' "$1" >&2
  shift
  if (($#)); then printf '  %s\n' "$@" >&2; fi
  exit 1
}

have() { command -v "$1" >/dev/null; }

# at_least WANTED FOUND compares versions.
at_least() { printf '%s\n%s\n' "$1" "$2" | sort -V -C; }

# For each package manager: the packages of each part, and where the #cgo lines look for them.
manager=none paths=-I/usr/include/lua5.4 cc=gcc cxx=g++
if [[ $(uname -s) == Darwin ]]; then
  cc=clang cxx=clang++ prefix=/usr/local
  [[ $(uname -m) != arm64 ]] || prefix=/opt/homebrew
  lua=$prefix/opt/lua@5.4
  paths="-I$prefix/include -L$prefix/lib -I$lua/include/lua5.4 -I$lua/include/lua -L$lua/lib"
  if have brew; then
    manager=brew packages_tools='' packages_rocksdb=rocksdb packages_lua=lua@5.4 packages_go=go
  fi
elif have dnf && ! have dpkg-query; then
  manager=dnf packages_tools='gcc gcc-c++ git make' packages_rocksdb=rocksdb-devel packages_lua=lua-devel packages_go=golang
elif have apt-get; then
  manager=apt packages_tools='ca-certificates g++ gcc git make' packages_rocksdb=librocksdb-dev packages_lua=liblua5.4-dev
  packages_go='ca-certificates golang-go'
fi

# compile runs the C++ compiler on standard input, with the flags that the Go tool would add.
compile() {
  # shellcheck disable=SC2086 # each is a list of words
  ${CXX:-$cxx} $paths ${CGO_CPPFLAGS:-} ${CGO_CFLAGS:-} ${CGO_CXXFLAGS:-} -x c++ - -x none "$@" 2>/dev/null
}

# links LIBRARY succeeds if the linker finds it.
links() {
  # shellcheck disable=SC2086
  compile -o /dev/null ${CGO_LDFLAGS:-} "-l$1" <<<'int main() {}'
}

# macro HEADER TEXT prints what the preprocessor makes of TEXT, or "none".
macro() {
  local value
  value=$(printf '#include <%s>\nVALUE %s\n' "$1" "$2" | compile -E -P | sed -n 's/^VALUE //p' | tr -d ' ') || value=
  echo "${value:-none}"
}

rocksdb_version() { macro rocksdb/version.h 'ROCKSDB_MAJOR . ROCKSDB_MINOR'; }

have_tools() { have git && have make && have "${CC:-$cc}" && compile -std=c++20 -fsyntax-only <<<''; }

have_rocksdb() {
  local found
  found=$(rocksdb_version)
  [[ $found != none ]] && at_least "$rocksdb_wanted" "$found" && links rocksdb
}

# have_lua also makes up for a library that is not called lua5.4, as on Fedora, with a link in .build/lib.
have_lua() {
  local name file
  [[ $(macro lua.h LUA_VERSION_NUM) == 504 ]] || return 1
  links lua5.4 && return
  for name in liblua-5.4.so liblua.so liblua.a; do
    file=$(compile "-print-file-name=$name" </dev/null) && [[ $file == /* ]] || continue
    mkdir -p .build/lib && ln -sf "$file" ".build/lib/liblua5.4.${name##*.}" && links lua5.4
    return
  done
  return 1
}

# have_go: there is one that builds this module. Asked inside of it, so that a Go
# that fetches newer ones has done so.
have_go() {
  local found
  have go && found=$(go env GOVERSION 2>/dev/null) && at_least "$go_wanted" "${found#go}"
}

installed() { [[ $(dpkg-query -W -f='${Status}' "$1" 2>/dev/null) == 'install ok installed' ]]; }

# probe PACKAGE looks for what make test uses of a package, wherever it came from. It prints found or missing, and
# unknown for any other package. The tests take the system's Python.
probe() {
  local check
  case $1 in
    curl) check=(have curl) ;;
    iproute2) check=(have ip) ;;
    nodejs) check=(have node) ;;
    procps) check=(have ps) ;;
    thrift-compiler) check=(have thrift) ;;
    python3) check=(have /usr/bin/python3) ;;
    python3-httptools | python3-pip | python3-pytest | python3-redis | python3-setuptools | python3-thrift | \
      python3-twisted | python3-wheel)
      check=(/usr/bin/python3 -c "from importlib.util import find_spec; exit(find_spec('${1#python3-}') is None)")
      ;;
    *) echo unknown && return ;;
  esac
  if "${check[@]}" 2>/dev/null; then echo found; else echo missing; fi
}

# require_root PACKAGE... fails unless this user can install packages, and sets sudo to the command for that.
require_root() {
  sudo=env
  [[ $manager != brew ]] && ((EUID != 0)) || return 0
  sudo='sudo env'
  if ! have sudo || ! $sudo >/dev/null; then
    fail 'installing needs root, and sudo is missing or has refused' "Run as root: $manager install $*" \
      'Or see docs/reference/platforms.md, Building without root.' "$in_container"
  fi
}

# install PACKAGE... returns 1 if the package manager fails.
install() {
  echo "installing: $*"
  require_root "$@"
  case $manager in
    apt) $sudo apt-get update -q && $sudo DEBIAN_FRONTEND=noninteractive apt-get install -y -q --no-install-recommends "$@" ;;
    dnf) $sudo dnf install -y "$@" ;;
    brew) brew install "$@" ;;
  esac
}

# fetch_go puts the official Go into .build/go, where the Makefile looks first. The
# distribution's own is too old to build with and good enough to fetch a module,
# which is how toolchains are published.
fetch_go() {
  local platform sum json dir
  platform=$(cd / && go env GOHOSTOS)-$(cd / && go env GOHOSTARCH)
  case $platform in
    linux-amd64) sum=$go_oldest_sum_amd64 ;;
    linux-arm64) sum=$go_oldest_sum_arm64 ;;
    *) return 0 ;; # it is then listed as missing
  esac
  echo "fetching Go $go_oldest"
  json=$(cd / && GO111MODULE=on GOFLAGS='' GOTOOLCHAIN=local \
    go mod download -json "golang.org/toolchain@v0.0.1-go$go_oldest.$platform") || fail "Go $go_oldest cannot be fetched: $json"
  [[ $json == *"\"Sum\": \"$sum\""* ]] || fail "what was fetched is not Go $go_oldest: its sum is another one" "$json"
  dir=$(sed -n 's/.*"Dir": "\(.*\)".*/\1/p' <<<"$json")
  rm -rf .build/go.tmp .build/go
  mkdir -p .build
  cp -r "$dir" .build/go.tmp
  chmod -R u+w .build/go.tmp
  chmod +x .build/go.tmp/bin/* .build/go.tmp/pkg/tool/*/* # a module has no programs
  mv .build/go.tmp .build/go
  hash -r
}

go_is_tested() { at_least "$(go_series)" "${go_newest%.*}"; }

# take_tested_go has a Go that is too new fetch the newest tested one, and links that as .build/go. If it cannot, it
# prints the reason and returns 1.
take_tested_go() {
  local root
  GOTOOLCHAIN=go$go_newest go version 2>&1 && root=$(GOTOOLCHAIN=go$go_newest go env GOROOT) || return 1
  mkdir -p .build && rm -rf .build/go && ln -s "$root" .build/go || return 1
  hash -r
  if go_is_tested && [[ -z ${GOROOT:-} ]]; then return; fi
  rm .build/go
  echo 'GOTOOLCHAIN or GOROOT selects the newer Go: unset it.'
  return 1
}

# need PART says in words what is needed, for whoever has to install it.
need() {
  case $1 in
    tools) echo 'git, make, and compilers for C and C++20 (GCC 10 or newer; on macOS: xcode-select --install)' ;;
    rocksdb) echo "RocksDB $rocksdb_wanted or newer, headers and library (headers found: $(rocksdb_version))" ;;
    lua) echo 'Lua 5.4, headers and library' ;;
    go) echo "Go $go_wanted to ${go_newest%.*}: install it from https://go.dev/dl/ (unpack to /usr/local/go)" ;;
  esac
}

if [[ ${1:-} == --optional ]]; then
  if [[ $manager != apt ]] || installed "$2"; then exit 0; fi
  if ((EUID == 0)) || sudo -n env &>/dev/null; then install "$2" || echo "note: going on without $2" >&2; fi
  exit 0
fi

later=no
if [[ ${1:-} == --later ]]; then later=yes && shift; fi

# What works is accepted, wherever it came from.
missing='' wanted='' unknown=''
for name; do
  if installed "$name"; then continue; fi
  case $manager:$(probe "$name") in
    *:found) ;;
    apt:* | *:missing) wanted+=" $name" ;;
    *) unknown+=" $name" ;;
  esac
done
if [[ $manager != apt && -n $wanted ]]; then
  fail "this step needs the equivalents of the Debian packages$wanted" "Install this system's packages for them, and try again." "$in_container"
fi
[[ -z $unknown ]] || echo "note: this step also needs the equivalents of the Debian packages$unknown; install any that are missing" >&2

for part in tools rocksdb lua go; do
  if "have_$part"; then continue; fi
  missing+=" $part" packages=packages_$part
  [[ -z ${!packages:-} ]] || wanted+=" ${!packages}"
done

# If the build itself lacks something, one call of the package manager installs everything.
# shellcheck disable=SC2086
if [[ -n $wanted && -z $missing && $later == yes ]]; then
  echo "to be installed:$wanted"
  require_root $wanted
elif [[ -n $wanted ]] && ! install $wanted; then
  fail "$manager could not install:$wanted" 'Ubuntu has RocksDB in universe, and RHEL in EPEL.' "$in_container"
fi
if [[ $missing == *go ]] && have go && ! GOTOOLCHAIN=local have_go; then fetch_go; fi

lacks=()
for part in $missing; do
  "have_$part" || lacks+=("$(need "$part")")
done
if ((${#lacks[@]})); then
  why="$manager does not provide all that the build needs"
  [[ $manager != none ]] || why='this system has none of apt, dnf and Homebrew, so nothing was installed'
  if [[ $(uname -s) == Linux ]] && ! have_rocksdb; then
    lacks+=('scripts/fetch-rocksdb.sh downloads a newer RocksDB into this clone.')
  fi
  fail "$why; missing:" "${lacks[@]}" \
    'To build with libraries in other directories, see docs/reference/platforms.md, Building without root.' "$in_container"
fi

if ! go_is_tested; then
  untested="Go $(go_series) is newer than the compilers that Arion is tested with"
  if reason=$(take_tested_go); then
    echo "$untested, so the build takes Go $go_newest."
  else
    printf 'warning: %s\n%s\n%s\n' "$untested, and Go $go_newest cannot be used instead:" "$reason" \
      "The build goes on, and may fail. Put Go $go_newest first on the PATH, or run make test before you use the program." >&2
  fi
fi

# An older Lua builds too, and the server then warns of it. Only builds for Linux look for a fetched one.
fetch_lua() { [[ $(uname -s) == Linux ]] && "$BASH" scripts/fetch-lua.sh --daily; }
lua_found=$(macro lua.h LUA_VERSION_RELEASE | tr -d '"')
if ! at_least "$lua_mended" "$lua_found" && ! fetch_lua; then
  echo "warning: Lua 5.4.$lua_found has known bugs; see docs/reference/platforms.md for how to use a newer version" >&2
fi
