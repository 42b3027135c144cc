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

  distributions:
    name: ${{ matrix.system }}
    strategy:
      fail-fast: false
      matrix:
        system:
          - debian-13
          - debian-testing
          - rocky-9
          - rocky-10
          - ubuntu-24.04
          - ubuntu-26.04
          - leap-16
    uses: ./.github/workflows/make.yml
    with:
      arguments: distributions SYSTEMS=${{ matrix.system }}
      artifact: ${{ matrix.system }}-${{ github.run_attempt }}

  rocky:
    uses: ./.github/workflows/make.yml
    with:
      arguments: rocky-test
