#!/usr/bin/env bash
# Prints the current commit for internal/version, followed by a plus sign if there are uncommitted changes.
# Prints nothing outside a git checkout, or if git distrusts the checkout because another user owns it.
set -euo pipefail
cd "$(dirname "$0")/.."

[[ -e .git ]] && commit=$(git rev-parse HEAD 2>/dev/null) || exit 0
changes=$(git status --porcelain)
echo "${commit:0:12}${changes:++}"
