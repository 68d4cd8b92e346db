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
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: sudo apt-get update && sudo apt-get install --yes mmdebstrap bubblewrap debian-archive-keyring prometheus lintian qemu-user-static
      - run: sudo env "PATH=$PATH" CI=true SIGRUN_CHROMIUM=google-chrome make test-all

  long:
    name: make ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        target:
          - fuzz
          - test PKGS=./... TESTFLAGS=-short=false ROUNDS=20 RAPID_CHECKS=25
          - test-all PARTS=invariants SIGRUN_TESTS=all RAPID_SEED=0
          - test-all PARTS=portable SIGRUN_TESTS=all
          - test-all PARTS=race SIGRUN_TESTS=all
          - test-all PARTS=removal THEN='test PKGS=./...'
          - test-exhaustive PKGS=./bench/...
          - test-exhaustive PKGS=./internal/...
          - test-exhaustive PKGS=./test/compat
          - test-exhaustive PKGS=./test/sim/...
          - test-exhaustive PKGS=./test/e2e/cluster
          - test-exhaustive PKGS=./test/e2e/replication
          - test-exhaustive PKGS=./test/e2e/sentinel
          - test-exhaustive PKGS=./test/e2e/clients/embedded
          - test-exhaustive PKGS=./test/e2e/clients TESTFLAGS='-run Examples'
          - test-exhaustive PKGS=./test/e2e/readme TESTFLAGS='-run Guide'
          - test-exhaustive PKGS=./test/robustness/container
          - test-exhaustive PKGS=./test/robustness/faults
          - test-exhaustive PKGS=./test/robustness/linearizability
          - test-exhaustive PKGS=./test/robustness/quorum
          - test-exhaustive PKGS=./test/robustness/swarm
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: sudo apt-get update # Redis 7.0 comes from the distribution
      # Faults mount file systems and create network namespaces, which needs root.
      - run: sudo env "PATH=$PATH" CI=true SIGRUN_FAULTS_REQUIRED=1 make ${{ matrix.target }}
      - if: failure() && matrix.target == 'fuzz'
        uses: actions/upload-artifact@v4
        with:
          name: failing-inputs
          path: "**/testdata/fuzz"
