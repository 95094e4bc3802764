#!/usr/bin/env bash
# Prints the commit of this checkout for internal/version, with a plus sign if the tree has changes.
# Prints nothing outside a checkout.
set -euo pipefail
cd "$(dirname "$0")/.."

[[ -e .git ]] && commit=$(git rev-parse HEAD) || exit 0
changes=$(git status --porcelain)
echo "${commit:0:12}${changes:++}"
