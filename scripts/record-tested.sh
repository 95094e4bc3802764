#!/usr/bin/env bash
# Runs a command. If it succeeds, and the working tree was clean both before and after, writes the tree's
# hash to .build/tested. Compare that file with `git rev-parse HEAD^{tree}` before you push.
#
#   record-tested.sh COMMAND [ARGUMENT]...
set -euo pipefail
cd "$(dirname "$0")/.."

# clean_tree prints the hash of HEAD's tree, or nothing if there are uncommitted changes.
clean_tree() { [[ -n $(git status --porcelain) ]] || git rev-parse 'HEAD^{tree}'; }

rm -f .build/tested
tree=$(clean_tree)
"$@"
if [[ -n $tree && $tree == "$(clean_tree)" ]]; then
  mkdir -p .build
  echo "$tree" >.build/tested
else
  echo 'note: the tree has changes, so .build/tested is not written'
fi
