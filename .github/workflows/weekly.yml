# The long tests, and the versions that users may install. A new release of a dependency can break these without any commit.
name: Weekly

on:
  schedule:
    - cron: "17 3 * * 1"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  versions:
    strategy:
      fail-fast: false
      matrix:
        goal: [test-oldest, test-newest]
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      # Only root can install the browser.
      - run: sudo make ${{ matrix.goal }} PYTHON="$(command -v python)"

  long:
    strategy:
      fail-fast: false
      matrix:
        goal: [test-long, test-mutants, test-published]
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      # Only root can install the packages that tests need, and start test beds.
      - run: sudo make ${{ matrix.goal }} PYTHON="$(command -v python)"
