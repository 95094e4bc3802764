#!/usr/bin/env bash
# Puts axe, which checks the console's accessibility in test/console, into .build.
set -euo pipefail
cd "$(dirname "$0")/.."

[[ ! -f .build/axe.min.js ]] || exit 0
mkdir -p .build
cd .build
archive=$(npm pack --silent axe-core@4.10.3)
sha256sum --check --quiet <<<"0f2b4d7dcdf7d1219df8d1959ad68e565f51d14c3f0d88bb71cd59abeb956292  $archive"
tar -xzf "$archive" --strip-components=1 package/axe.min.js
