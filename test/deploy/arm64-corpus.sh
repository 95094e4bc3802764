#!/usr/bin/env bash
# Replays the apply corpus under QEMU, in a test program that is linked like the packages for arm64.
set -euo pipefail
cd "$(dirname "$0")/../.."
static_arch=arm64
source scripts/release/static-env.sh

go test -trimpath -vet=off -count=1 -timeout 60m -v -exec qemu-aarch64 -tags "$static_tags" \
  -ldflags "$static_ldflags $(scripts/setup/link-flags.sh --invariants)" -run '^TestCorpusReplays$' ./replica/apply |
  awk '!/^=== RUN|^ +--- PASS/; /^--- PASS: TestCorpusReplays / { passed = 1 } END { exit !passed }'
