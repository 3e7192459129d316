# Runs .ci/run for each change, and .ci/run more each night or on request.
# Each night, it also tests the Go client with the latest versions of its dependencies.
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
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # The linters need the history to tell which code is new.
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27" # Other modules may need a later patch release than go.mod names.
          check-latest: true
          cache-dependency-path: "**/go.sum"
      - uses: actions/setup-node@v7
        with:
          node-version: 26
      - if: github.event_name == 'push' || github.event_name == 'pull_request'
        run: .ci/run
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        uses: actions/setup-python@v7
        with:
          python-version: "3.15" # for the part newest-python
      - if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
        run: sudo env "PATH=$PATH" .ci/run more # Only root can make the network namespaces of the slow tests.

  # A program that imports the client can have newer dependencies than go.mod requires.
  latest:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-latest
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - uses: actions/setup-go@v7
        with:
          go-version: stable # The latest dependencies may need it.
          cache: false
      - run: go get -u -t ./client/... ./conchtest/... ./internal/rpc/...
      - run: go test -count=1 -timeout=40m ./client/... ./conchtest/... ./internal/rpc/...
