#!/usr/bin/env bash
# Fails unless this is Linux with bash 4 or newer, and explains how to use a container instead. This script
# itself also runs under bash 3.2.
#
#   require-linux.sh COMMAND    COMMAND is the command to name in the error message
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
