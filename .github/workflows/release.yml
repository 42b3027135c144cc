name: release

on:
  push:
    tags: ["luna-*"]

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/test.yml

  build:
    uses: ./.github/workflows/make.yml
    with:
      arguments: deps release
      artifact: release

  # The only job that may write runs no code of the repository.
  draft:
    needs: [test, build]
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          name: release
      - run: gh release create "$TAG" --draft --verify-tag --title "Luna ${TAG#luna-}" --notes "See CHANGELOG.md." "$TAG"/*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
          TAG: ${{ github.ref_name }}
