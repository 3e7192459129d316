# Runs .ci/run for each change, and .ci/run more each night or on request.
name: Checks
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:
permissions:
  contents: read
jobs:
  check:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # The linters need the history to tell which code is new.
          persist-credentials: false
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26" # Some modules need a later patch release than go.mod names.
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: .ci/run
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: sudo env "PATH=$PATH" .ci/run more # Only root can make the network namespaces of the slow tests.
