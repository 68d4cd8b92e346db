name: Release

on:
  push:
    tags: ["v[0-9]*"]

permissions:
  contents: read

jobs:
  ci:
    uses: ./.github/workflows/ci.yml

  build:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
          cache: false # a release is built from its source alone
      - run: packaging/release-notes "$GITHUB_REF_NAME" >notes.md
      - run: make packages
        env:
          MAINTAINER: ${{ vars.MAINTAINER }}
      - run: helm package packaging/helm/sigrun --destination dist
      - run: sha256sum sigrun-*.tgz >>SHA256SUMS
        working-directory: dist
      - uses: actions/upload-artifact@v4
        with:
          name: release
          path: |
            dist
            notes.md

  # Only this job may write to the repository, and it runs none of the project's code or dependencies.
  publish:
    needs: [ci, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: release
      - run: gh release create "$GITHUB_REF_NAME" dist/* --verify-tag --title "Sigrun ${GITHUB_REF_NAME#v}" --notes-file notes.md
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
