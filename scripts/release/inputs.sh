# shellcheck shell=bash
# Says what each stage of a release reads, so that scripts/release.sh repeats a stage only after a change to its inputs.

# The product is every file that is neither a test nor a page.
product=(. ':!test' ':!*_test.go' ':!*/testdata/*' ':!clients/python/tests' ':!examples' ':!docs' ':!*.md' ':!.github')

# What a stage reads in addition to the product, and to the test harnesses that these directories import.
#
# A stage that is not listed reads the whole tree. That is cheap for the groups of scripts/test/packages.sh and for the
# race detector, because Go's test cache skips the packages whose inputs have not changed.
declare -A reads=(
  [arm64]='test/deploy test/released replica/apply README.md docs/guides/python.md'
  [asan]='replica/engine'
  [chaos]='test/chaos test/split'
  [clients]='test/clients test/ports test/thrifttest docs/guides/thrift.md docs/guides/web-application.md'
  [console]='test/console test/clients test/published/requirements.txt docs'
  [docker]='test/image test/sandbox test/released/testdata docs/start docs/guides docs/operating/upgrading.md'
  [engine]='replica/engine'
  [failover]='test/chaos'
  [fixtures]='test/released docs/operating/upgrading.md CHANGELOG.md'
  [kubernetes]='test/helm test/sandbox docs/operating/kubernetes.md docs/reference/helm.md'
  [machines]='test/deploy docs/start docs/operating'
  [migration]='test/released docs/operating/upgrading.md'
  [package]='test/deploy docs/start/install.md docs/operating/routine-work.md'
  [published]='test/published test/clients test/ports *.md'
  [seeds]='*_test.go test'
  [upgrade]='test/released docs/operating/upgrading.md'
)

# harnesses PATH... lists the directories below test that the Go packages at these paths import.
harnesses() {
  local path patterns=()
  for path; do
    if [[ -d $path ]]; then patterns+=("./$path/..."); fi
  done
  go list -e -deps -test -f '{{.Dir}}' "${patterns[@]}" 2>/dev/null | sed -n "s|^$PWD/\(test/\)|\1|p" | sort -u
}

# inputs STAGE prints a hash of the committed files that a stage reads. The build reads the commit itself, because the
# program reports it. The notices list the versions of Go and of the libraries that the build has linked.
inputs() {
  local paths imported
  read -ra paths <<<"${reads[$1]:-.}"
  {
    if [[ $1 == build ]]; then git rev-parse HEAD && cat bin/static/arion bin/packages/SHA256SUMS; fi
    cat bin/packages/THIRD-PARTY-NOTICES.txt
    git ls-files --stage -- "${product[@]}"
    git ls-files --stage -- "${paths[@]}"
    if [[ -n ${reads[$1]:-} ]]; then
      mapfile -t imported < <(harnesses "${paths[@]}")
      ((${#imported[@]} == 0)) || git ls-files --stage -- "${imported[@]}" ':!*_test.go'
    fi
  } 2>&1 | sha256sum | cut -c-40
}
