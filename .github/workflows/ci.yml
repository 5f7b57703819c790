name: CI

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: true

jobs:
  test:
    runs-on: ubuntu-24.04 # includes PostgreSQL and Chrome
    timeout-minutes: 40
    strategy:
      fail-fast: false
      matrix:
        part: [1/4, 2/4, 3/4, 4/4]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: .ci/run
        env:
          PART: ${{ matrix.part }}
          AUDIT: required
          REQUIRE_DATA: "false" # some samples have no public source

  macos:
    runs-on: macos-15
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - run: make setup-dev
      - run: .venv/bin/quorumlab run simulation.nodes=10 simulation.steps=20 experiment.replicates=2
      - run: .venv/bin/python -m tests.benchmarks.programs everyday_mesa --scale 0.2 --repeat 1
      - run: .venv/bin/python -m pytest tests/integration/end_to_end/test_other_systems.py

  windows:
    runs-on: windows-2025
    timeout-minutes: 45
    defaults:
      run:
        shell: powershell # version 5.1, which comes with Windows
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: actions/setup-python@v6
        with:
          python-version-file: .python-version
      - name: Follow the README
        run: |
          py -3.14 -m venv .venv
          Set-ExecutionPolicy RemoteSigned -Scope Process -Force
          .venv\Scripts\Activate.ps1
          python -m pip install .
          quorumlab run +study=quickstart
      - run: Add-Content $env:GITHUB_PATH (Resolve-Path .venv\Scripts).Path
      - run: python -m pip install ".[all]" pytest
      - run: python -m pytest -c tests/windows/pytest.ini tests/windows
      - run: python -m tests.support.model_oracle.leftovers 30 1
