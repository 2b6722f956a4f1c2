name: Nightly

on:
  schedule:
    - cron: '23 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: nightly-${{ github.ref }}

jobs:
  list-suites:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      suites: ${{ steps.list.outputs.suites }}
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - id: list
        run: |
          suites=$(scripts/test.sh --list --json)
          echo "suites=$suites" >>"$GITHUB_OUTPUT"

  suite:
    needs: list-suites
    strategy:
      fail-fast: false
      matrix:
        suite: ${{ fromJSON(needs.list-suites.outputs.suites) }}
    uses: ./.github/workflows/run-tests.yml
    with:
      name: suite-${{ matrix.suite }}
      command: scripts/test.sh --suite ${{ matrix.suite }}

  chaos:
    strategy:
      fail-fast: false
      matrix:
        engine: [mysql, mariadb, redis]
    uses: ./.github/workflows/run-tests.yml
    with:
      name: chaos-${{ matrix.engine }}
      command: scripts/chaos.sh --engine ${{ matrix.engine }} --minutes 30 --seed ${{ github.run_id }}

  soak:
    strategy:
      fail-fast: false
      matrix:
        engine: [mysql, mariadb, redis]
    uses: ./.github/workflows/run-tests.yml
    with:
      name: soak-${{ matrix.engine }}
      command: scripts/chaos.sh --engine ${{ matrix.engine }} --soak 200 --seed ${{ github.run_id }}

  simulate:
    uses: ./.github/workflows/run-tests.yml
    with:
      name: simulate
      # The first seeds are those of SeedRange.
      command: |
        xargs -L 1 scripts/bench.sh simulate <<EOF
        --from 1 --seeds 2000
        --from 500000001 --seeds 200
        --from 600000001 --seeds 100
        --from 700000001 --seeds 100
        --from 800000001 --seeds 200
        --from 900000001 --seeds 100
        --from 950000001 --seeds 200
        --from 1000000001 --seeds 200
        --from 1100000001 --seeds 40
        --from 1200000001 --seeds 100
        --from 1700000001 --seeds 100
        --groups 3 --seeds 100
        --groups 200 --seeds 1
        EOF

  demo:
    uses: ./.github/workflows/run-tests.yml
    with:
      name: demo
      command: scripts/demo.sh

  scan-sboms:
    uses: ./.github/workflows/run-tests.yml
    with:
      name: scan-sboms
      command: scripts/release.sh && scripts/scan-sboms.sh
