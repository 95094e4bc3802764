# The checks of .ci/run in parallel jobs, but all as root. Both compilers run every test, which covers make test-other-go.
name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.head_ref || github.sha }}
  cancel-in-progress: true

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        include:
          - {targets: test, go: oldest}
          - {targets: test, go: newest}
          - {targets: test-drivers, go: oldest}
          - {targets: test-drivers, go: newest}
          - {targets: test-race, go: oldest}
          - {targets: test-race, go: newest}
          - {targets: lint purego, go: oldest}
    uses: ./.github/workflows/make.yml
    with:
      arguments: ${{ matrix.targets }} SKIPS=ci
      go: ${{ matrix.go }}

  # Real arm64 processors order memory accesses more weakly than the emulator of make test-arm64.
  arm64:
    uses: ./.github/workflows/make.yml
    with:
      arguments: test SKIPS=ci
      runner: ubuntu-24.04-arm
