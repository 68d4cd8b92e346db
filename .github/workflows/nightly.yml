name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  all:
    name: make test-all
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: sudo apt-get update && sudo apt-get install --yes mmdebstrap bubblewrap debian-archive-keyring prometheus lintian
      - run: sudo env "PATH=$PATH" CI=true SIGRUN_CHROMIUM=google-chrome make test-all

  long:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    strategy:
      fail-fast: false
      matrix:
        target: [sim, fuzz, repeat, faults, fleets, clusters, sentinels, quorum, shards, compat, exhaustive,
          test-invariants TESTS=all RAPID_SEED=0, test-portable TESTS=all, race TESTS=all]
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: sudo apt-get update # Redis 7.0 comes from the distribution
      # Faults mount file systems and create network namespaces, which needs root.
      - run: sudo env "PATH=$PATH" CI=true SIGRUN_FAULTS_REQUIRED=1 make ${{ matrix.target }}
      - if: failure() && matrix.target == 'fuzz'
        uses: actions/upload-artifact@v4
        with:
          name: failing-inputs
          path: "**/testdata/fuzz"

  examples:
    name: make examples
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: make examples

  removal:
    name: make test-removal THEN=test
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: make test-removal THEN=test
