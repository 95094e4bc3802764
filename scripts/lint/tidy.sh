#!/usr/bin/env bash
# Tidies go.mod and go.sum of the modules in go.work. With -diff, it changes nothing and fails if a module is
# not tidy.
#
# The test modules get Arion from the workspace, which `go mod tidy` ignores. Each of them is therefore
# tidied in a scratch copy that imports only its other dependencies.
set -euo pipefail
cd "$(dirname "$0")/../.."

go mod tidy "$@"
# Commands such as `go doc` load the whole module graph and add missing checksums to go.work.sum. Do that
# now, so that they do not modify the file later.
sums=$(<go.work.sum)
go list -m all >/dev/null
if (($#)) && [[ $sums != "$(<go.work.sum)" ]]; then
  echo 'error: go.work.sum lacked checksums; commit those that were added now' >&2
  exit 1
fi
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
for module in $(go list -m -f '{{.Dir}}'); do
  [[ $module -ef . ]] && continue
  rm -f "$work"/*
  cp "$module"/go.{mod,sum} "$work"
  {
    echo 'package imports'
    go -C "$module" list -e -tags invariants -f '{{join .Imports "\n"}}{{"\n"}}{{join .TestImports "\n"}}{{"\n"}}{{join .XTestImports "\n"}}' ./... |
      sed -nE '/^github\.com\/arionkv\/arion/d; s|^[^/]+\.[^/]+/.*|import _ "&"|p'
  } >"$work/imports.go"
  GOWORK=off go -C "$work" mod tidy "$@" || { echo "error: $module is not tidy; run scripts/lint/tidy.sh" >&2; exit 1; }
  if (($# == 0)); then cp "$work"/go.{mod,sum} "$module"; fi
done
