#!/bin/sh
# Create or update .venv from lock files:   deployments/setup.sh LOCK...
# Uses the Python of .python-version (or the interpreter PYTHON); if there is none, uv downloads one.
set -eu
venv=.venv

if [ "$(uname -sm)" = "Darwin x86_64" ]; then
    echo "make: Ray and Numba have no packages for Intel Macs. Use Apple silicon (without Rosetta) or Linux" >&2
    exit 3
fi
version=$(cat .python-version)
uv=$(command -v uv || echo .uv/bin/uv)
if ! "$uv" --version >/dev/null 2>&1; then
    echo "set-up 1/4: uv, which installs packages"
    # A command may exist and still fail, as pyenv's shims do.
    for python in ${PYTHON:-} python3 "python$version"; do
        "$python" -m venv --clear .uv >/dev/null 2>&1 && break
    done
    if [ ! -x .uv/bin/pip ]; then
        echo "make: Python cannot create virtual environments here. Install its venv module (Debian, Ubuntu:" \
            "apt install python3-venv) or uv, and run make again" >&2
        exit 3
    fi
    .uv/bin/pip install --quiet --disable-pip-version-check --require-hashes -r requirements-bootstrap.lock
    uv=.uv/bin/uv
fi
case $("$venv/bin/python" --version 2>/dev/null) in
"Python $version."*) ;;
*) "$uv" venv --quiet --clear --python "${PYTHON:-$version}" "$venv" ;;
esac
echo "set-up 2/4: $("$venv/bin/python" --version) in $venv"
echo "set-up 3/4: packages (about 2 GB, once; this takes a few minutes)"
"$uv" pip sync --quiet --python "$venv/bin/python" --require-hashes "$@"
"$uv" pip install --quiet --python "$venv/bin/python" --no-deps --no-build-isolation --editable .
# If Python may not write bytecode, it would compile every import at each start.
unused="ray/(air|data|llm|rllib|serve|train|tune)|debugpy|fontTools|mypyc|textual"
[ -z "${PYTHONDONTWRITEBYTECODE:-}" ] || "$venv/bin/python" -W ignore::SyntaxWarning -m compileall -q -j 0 -x "/(tests|$unused)/" "$venv/lib" flows tasks sim_core deployments >/dev/null || true
echo "set-up 4/4: database templates for Prefect and MLflow"
rm -f "$venv/prefect.db" "$venv/prefect.new.db" "$venv"/mlflow.db* "$venv/mlflow.new.db"
PREFECT_HOME=$PWD/$venv/prefect PREFECT_SERVER_DATABASE_CONNECTION_URL=sqlite+aiosqlite:///$venv/prefect.new.db \
    "$venv/bin/prefect" server database upgrade -y >/dev/null && mv "$venv/prefect.new.db" "$venv/prefect.db" &
MLFLOW_DISABLE_TELEMETRY=true "$venv/bin/python" -c \
    "import pathlib, quorumlab.tasks.mlflow.store.database as m; m.provide_database(pathlib.Path('$venv'))" 2>/dev/null || true
wait
[ -f "$venv/prefect.db" ] && [ -f "$venv/mlflow.db" ] ||
    echo "make: the templates were not created; the first experiment of each workspace takes longer" >&2
