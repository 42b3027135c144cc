# Runs make as root in the Debian container of test/container.sh, for the other workflows.
name: make

on:
  workflow_call:
    inputs:
      arguments:
        description: Targets and variables for make, separated by spaces
        type: string
        required: true
      packages:
        description: PACKAGES for make
        type: string
      artifact:
        description: Name under which the directory dist is kept
        type: string

permissions:
  contents: read

jobs:
  make:
    runs-on: ubuntu-24.04
    steps:
      - uses: actions/checkout@v6
        with:
          ref: ${{ github.sha }}
          fetch-depth: 0 # the linters and the upgrade tests read earlier releases
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
          cache: false # the caches belong to root
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - run: xargs sudo env "PATH=$PATH" make CONTAINER=podman "PACKAGES=$PACKAGES" "TAG=$TAG" <<<"$ARGUMENTS"
        shell: bash
        timeout-minutes: 345 # leaves time for the upload before the limit of six hours
        env:
          ARGUMENTS: ${{ inputs.arguments }}
          PACKAGES: ${{ inputs.packages }}
          TAG: ${{ github.ref_name }}
      - if: always() && inputs.artifact
        uses: actions/upload-artifact@v7
        with:
          name: ${{ inputs.artifact }}
          path: dist
