# What must pass before a change lands. The make goals set up everything but Python.
name: Test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: test-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: make test PYTHON="$(command -v python)"
      # Only root can install the packages that these tests need, and start test beds.
      - run: sudo make test-system PYTHON="$(command -v python)"
