name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_call: # before a release

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  # These need no real servers, and run without root.
  quick:
    name: make ${{ matrix.target }} on ${{ matrix.os }}
    runs-on: ${{ matrix.os }}
    timeout-minutes: 30
    strategy:
      fail-fast: false
      matrix:
        os: [ubuntu-24.04]
        target: [test TAGS=invariants, check, race, cover, cover PKGS=work]
        include:
          - {os: ubuntu-24.04-arm, target: test PKGS=./...}
          - {os: ubuntu-24.04-arm, target: race}
          - {os: macos-15, target: test}
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: make ${{ matrix.target }}

  peers:
    name: make test-ci
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: sudo apt-get update # Redis 7.0 comes from the distribution
      - run: make test-ci
