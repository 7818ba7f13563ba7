# Fails a pull request whose p99 is more than a tenth above that of its base. See docs/guides/regressions.md.
name: latency
on: pull_request

jobs:
  gate:
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/checkout@v6
        with:
          ref: ${{ github.event.pull_request.base.sha }}
          path: base
      - run: make server && make -C base server
      - uses: OWNER/schism/ci/action@main
        with:
          command: bench
          suites: bench.yaml
          arguments: --baseline base/server --candidate server --rounds 10 --tolerance p99=10%
          package: ${{ vars.SCHISM_PACKAGE }}
