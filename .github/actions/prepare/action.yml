name: Prepare
description: Install quorumlab with its test tools, and fetch the public data sets.

runs:
  using: composite
  steps:
    - uses: actions/setup-python@v6
      with:
        python-version-file: .python-version
    - shell: bash
      run: |
        make setup-dev
        for name in nsl_kdd smtp nab; do
          .venv/bin/quorumlab data fetch "$name" --to "$RUNNER_TEMP/data"
        done
        echo "QUORUMLAB_DATA=$RUNNER_TEMP/data" >> "$GITHUB_ENV"
