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

  # GuaranteeTestsPageTest requires every fault scenario here, and every benchmark that guarantee-tests.md cites.
  guarantees:
    strategy:
      fail-fast: false
      matrix:
        include:
          - name: faults-mysql
            command: scripts/bench.sh faults --engine mysql
          - name: faults-mariadb
            command: scripts/bench.sh faults --engine mariadb
          - name: faults-redis
            command: scripts/bench.sh faults --engine redis
          - name: faults-opt-in
            command: scripts/bench.sh faults --engine mysql --scenario short-pauses --scenario light-packet-loss --scenario full-disk
          - name: crash-rejoin
            command: scripts/bench.sh crash-rejoin --crashes 50
          - name: switchover
            command: scripts/bench.sh failover --fault switchover
          - name: load
            command: scripts/bench.sh load --profile normal
    uses: ./.github/workflows/run-tests.yml
    with:
      name: ${{ matrix.name }}
      command: ${{ matrix.command }}

  simulate:
    uses: ./.github/workflows/run-tests.yml
    with:
      name: simulate
      command: scripts/bench.sh simulate --minutes 30 --offset ${{ github.run_id }}

  simulate-fleet:
    uses: ./.github/workflows/run-tests.yml
    with:
      name: simulate-fleet
      command: scripts/bench.sh simulate --groups 200 --seeds 1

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
