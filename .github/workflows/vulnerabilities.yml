name: Vulnerabilities

on:
  schedule:
    - cron: "43 5 * * *"
  pull_request:
    paths: [go.mod, go.sum]
  workflow_dispatch:

permissions:
  contents: read

jobs:
  vuln:
    name: govulncheck
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v5
      - uses: actions/setup-go@v6
        with:
          go-version: "1.27"
          check-latest: true
      - run: go tool -modfile=test/tools/go.mod govulncheck ./...
