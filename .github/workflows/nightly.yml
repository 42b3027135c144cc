name: nightly

on:
  schedule:
    - cron: "17 1 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  list:
    runs-on: ubuntu-24.04
    outputs:
      jobs: ${{ steps.list.outputs.jobs }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        run: |
          jobs=$(make -s soak-jobs)
          echo "jobs=$jobs" >>"$GITHUB_OUTPUT"

  soak:
    needs: list
    name: soak ${{ matrix.name }}
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.list.outputs.jobs) }}
    uses: ./.github/workflows/make.yml
    with:
      arguments: soak SOAK_DIR=dist
      packages: ${{ matrix.packages }}
      artifact: soak-${{ matrix.name }}-${{ github.run_attempt }}

  race:
    uses: ./.github/workflows/make.yml
    with:
      arguments: race

  limits:
    uses: ./.github/workflows/make.yml
    with:
      arguments: bench-limits

  rocky:
    uses: ./.github/workflows/make.yml
    with:
      arguments: rocky-test
