#!/usr/bin/env bash
# Fails with the way to a container, unless this is Linux with bash 4 or newer. It runs under bash 3.2 too.
#
#   require-linux.sh COMMAND    the command that the message names
set -euo pipefail

system=$(uname -s)
if [[ $system == Linux ]] && ((BASH_VERSINFO[0] >= 4)); then exit; fi
cat >&2 <<END
error: $1 needs Linux and bash 4 or newer, and this is $system with bash $BASH_VERSION.
  Run it in a container, on a clone of the last commit:
    docker run --rm -it --init -v "\$PWD:/src:ro" golang:1.26-bookworm
    git config --global safe.directory '*' && git clone /src /arion && cd /arion && make build
  To try Arion, one container with a onebox is enough: see docs/start/container.md.
END
exit 1
