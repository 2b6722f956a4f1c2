name: Gate

on:
  push:
    # Dependabot's branches are tested as pull requests.
    branches-ignore: ['dependabot/**']
    tags: ['**']
  pull_request:

permissions:
  contents: read

concurrency:
  group: gate-${{ github.event.pull_request.number || github.sha }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  gate:
    uses: ./.github/workflows/run-tests.yml
    with:
      name: gate
      command: .ci/run
