#!/usr/bin/env bash
# Runs a command with the oldest or the newest tested Go version, or ("other") with whichever of the two is
# not on PATH. Go downloads the toolchain if necessary.
#
#   with-go.sh oldest|newest|other COMMAND [ARGUMENT]...
set -euo pipefail
source "$(dirname "$0")/versions.sh"

case ${1:-}:$(go_series) in
  "oldest:${go_oldest%.*}") ;;
  newest:* | "other:${go_oldest%.*}") export GOTOOLCHAIN=go$go_newest ;;
  oldest:* | other:*) export GOTOOLCHAIN=go$go_oldest ;;
  *)
    echo 'usage: with-go.sh oldest|newest|other COMMAND [ARGUMENT]...' >&2
    exit 2
    ;;
esac
exec "${@:2}"
