# Runs make as root in Debian 12, for the other workflows.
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
    container:
      image: golang:1.26-bookworm
      # The lab creates namespaces, mounts and control groups. An init process removes orphaned processes.
      options: --privileged --init
      # The root of a container is an overlay, which cannot hold the upper layer of another overlay.
      # New loop devices and their partitions appear only in the /dev of the runner.
      volumes: [/tmp, /var/tmp, /var/cache/luna-lab, "/dev:/dev"]
    steps:
      - uses: actions/checkout@v6
        with:
          ref: ${{ github.sha }}
          fetch-depth: 0 # the linters and the upgrade tests read earlier releases
          persist-credentials: false
      # The workspace belongs to the user of the runner.
      - run: git config --system --add safe.directory "$GITHUB_WORKSPACE"
      - run: xargs make <<<"$ARGUMENTS"
        shell: bash
        timeout-minutes: 345 # leaves time for the upload before the limit of six hours
        env:
          ARGUMENTS: ${{ inputs.arguments }}
          PACKAGES: ${{ inputs.packages }}
          TAG: ${{ github.ref_name }}
          LANG: C.UTF-8
      - if: always() && inputs.artifact
        uses: actions/upload-artifact@v7
        with:
          name: ${{ inputs.artifact }}
          path: dist
