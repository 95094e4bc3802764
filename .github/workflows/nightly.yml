# The long runs with new seeds, and the checks whose result can change without a commit.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        targets:
          - vulnerabilities
          - chaos
          - sim soak
          - fuzz
          - test-failover test-upgrade test-migration
          - test-spared
          - test-clients
          - test-engine test-asan
    uses: ./.github/workflows/make.yml
    with:
      arguments: ${{ matrix.targets }} SKIPS=release
