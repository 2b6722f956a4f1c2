# The job that the gate, the suites and the chaos test share; see docs/contributing/continuous-integration.md.
name: Run tests

on:
  workflow_call:
    inputs:
      name:
        description: Names the job and its artifact. Must be unique within a run.
        type: string
        required: true
      command:
        description: The script to run as root on Debian 12, with its arguments.
        type: string
        required: true

permissions:
  contents: read

jobs:
  test:
    name: ${{ inputs.name }}
    runs-on: ubuntu-24.04
    timeout-minutes: 75
    steps:
      - uses: actions/checkout@v6
        with:
          persist-credentials: false
      - uses: actions/cache@v5
        with:
          path: ~/.m2/repository
          key: maven-${{ hashFiles('**/pom.xml', 'scripts/install-servers.sh') }}
          restore-keys: maven-
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: mamba-org/setup-micromamba@v3
        with:
          micromamba-version: 2.9.0-0
          init-shell: none
      - name: Start the container
        id: container
        run: .github/scripts/start-container.sh
        timeout-minutes: 10
      - name: Run ${{ inputs.command }}
        run: docker exec tests bash -c "$COMMAND"
        env:
          COMMAND: ${{ inputs.command }}
        # Shorter than the job's timeout, so that the logs of a hung test are uploaded.
        timeout-minutes: 60
      - name: Archive the logs
        if: failure() && steps.container.outcome == 'success'
        run: docker exec tests .github/scripts/archive-logs.sh >logs.tar.gz
      - uses: actions/upload-artifact@v6
        if: failure() && steps.container.outcome == 'success'
        with:
          name: logs-${{ inputs.name }}-${{ github.run_attempt }}
          path: logs.tar.gz
          retention-days: 14
