# The checks of .ci/run in parallel jobs, as root. Further jobs use the race detector, the newest Go and arm64.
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
          - {command: make test}
          - {command: make lint}
          - {command: make test-cluster}
          - {command: make test-race PACKAGES='./client ./client/admin ./client/embedded/... ./client/internal/... ./client/typed/... ./internal/raft/...'}
          - {command: make test, go: newest}
          # Real arm64 processors order memory accesses more weakly than the emulator of a release does.
          - {command: make test, runner: ubuntu-24.04-arm}
    uses: ./.github/workflows/run.yml
    with:
      command: ${{ matrix.command }}
      go: ${{ matrix.go || 'oldest' }}
      runner: ${{ matrix.runner || 'ubuntu-24.04' }}
