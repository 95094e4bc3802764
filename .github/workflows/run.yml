# Runs a command as root in Debian 12, the supported system. The other workflows only choose the commands.
name: run

on:
  workflow_call:
    inputs:
      command:
        description: The command line
        type: string
        required: true
      go:
        description: Which Go of scripts/versions.sh to use, oldest or newest
        type: string
        default: oldest
      runner:
        description: The runner, which determines the architecture
        type: string
        default: ubuntu-24.04

permissions:
  contents: read

jobs:
  make:
    runs-on: ${{ inputs.runner }}
    timeout-minutes: 240
    container:
      # If this Go is not of the wanted series, it fetches that one.
      image: golang:1.26-bookworm
      # The tests make network namespaces and mount file systems.
      # The volume puts their files on the runner's ext4. Tests of direct reads need RWF_NOWAIT, which overlayfs lacks.
      options: --privileged --init --shm-size 2g --volume /tmp
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # the linters and the upgrade tests need earlier commits
          persist-credentials: false
      - run: git config --global safe.directory "$GITHUB_WORKSPACE"
      # A container does not see the loop devices that the kernel adds after its start.
      - run: for n in $(seq 0 63); do test -e "/dev/loop$n" || mknod "/dev/loop$n" b 7 "$n"; done
      - uses: actions/setup-node@v5
        with:
          node-version: 20
      - uses: mamba-org/setup-micromamba@v2
        with:
          init-shell: none
      - run: source scripts/versions.sh && use_go "$GO" && eval "$COMMAND"
        shell: bash
        env:
          GO: ${{ inputs.go }}
          COMMAND: ${{ inputs.command }}
