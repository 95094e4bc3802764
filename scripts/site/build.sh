#!/usr/bin/env bash
# Builds the manual as a static site in bin/site. A broken link or anchor fails the build.
set -euo pipefail
cd "$(dirname "$0")/../.."

requirements=scripts/site/requirements.txt
tools=.build/tools/site
if ! cmp -s "$requirements" "$tools/installed"; then
  scripts/bootstrap.sh python3-venv
  python3 -m venv --clear "$tools"
  "$tools/bin/pip" install --quiet --requirement "$requirements"
  cp "$requirements" "$tools/installed"
fi

# Always rebuild from scratch. An incremental build would miss broken links in unchanged pages.
rm -rf bin/site
"$tools/bin/python" -B -m sphinx --quiet --fail-on-warning --fresh-env \
  --conf-dir scripts/site --doctree-dir .build/site . bin/site
echo "Open bin/site/index.html."
