# Every part of make test-full, the long searches with new seeds, and the check for vulnerabilities, in parallel jobs.
name: Nightly

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - id: list
        run: echo "parts=$(scripts/test-full.sh --list | jq -Rc 'split(" ")')" >>"$GITHUB_OUTPUT"

  full:
    needs: list
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.list.outputs.parts) }}
    uses: ./.github/workflows/run.yml
    with:
      command: make test-full PART=${{ matrix.part }}

  search:
    strategy:
      fail-fast: false
      matrix:
        command: [make chaos, make sim, make fuzz, make setup && scripts/release/stages.sh vulnerabilities]
    uses: ./.github/workflows/run.yml
    with:
      command: ${{ matrix.command }}
