name: Nightly

on:
  schedule:
    - cron: "17 2 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 360
    strategy:
      fail-fast: false
      matrix:
        target:
          - test-nightly PART=1/4
          - test-nightly PART=2/4
          - test-nightly PART=3/4
          - test-nightly PART=4/4
          - check
          - planted-faults
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # tests run earlier releases
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - name: Allow the sandbox in which faults are planted
        if: matrix.target == 'planted-faults'
        run: |
          sudo apt-get update
          sudo apt-get install --yes bubblewrap
          sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0
      - run: make ${{ matrix.target }}

  containers:
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0 # one container runs the last release
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - name: Install micromamba, which fetches Compose and Kubernetes
        run: |
          "$CONDA/bin/conda" create --yes --prefix "$RUNNER_TEMP/micromamba" --override-channels --channel conda-forge micromamba
          sudo ln -s "$RUNNER_TEMP/micromamba/bin/micromamba" /usr/local/bin/
      - run: sudo make test-containers BASE_IMAGES=official

  slurm: # its hosts are namespaces, which only root can make
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: |
          sudo apt-get update
          sudo apt-get install --yes --no-install-recommends slurmctld slurmd slurm-client munge
      - run: make setup-dev
      - run: sudo .venv/bin/python -m pytest -m "nightly or not nightly" tests/{integration,nightly}/deployments/test_slurm*.py

  newest: # releases above our upper bounds. A failure shows what a higher bound needs first.
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: make setup-dev
      - run: >
          .uv/bin/uv pip install --python .venv/bin/python --upgrade
          great-expectations hydra-core mesa mlflow networkx numba optuna prefect "ray[default]" sqlmodel
      - run: make test-all

  ranges: # both ends of the versions that pyproject.toml allows
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        resolution: [lowest-direct, highest]
    steps:
      - uses: actions/checkout@v5
        with:
          persist-credentials: false
      - uses: ./.github/actions/prepare
      - run: make lock UPGRADE=1 RESOLUTION=${{ matrix.resolution }}
      - run: make test-all
