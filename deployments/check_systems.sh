#!/usr/bin/env bash
# Check that what differs between operating systems stays in the two packages named `system`.
#
# 1. No other module asks for the system's name, or imports a module that only some systems have.
# 2. mypy finds no missing function, such as `os.killpg`, when it checks for each argument: win32, darwin.
#
# Forks, the stacks of hanging runs, Ray and SLURM are never used on Windows, so their modules are exempt.
set -uo pipefail
cd "$(dirname "$0")/.."
unix_only=(
    sim_core/system/machine/forked sim_core/user_models/process/control/{stacks,shared_libraries}
    sim_core/model_process/{fork_server,forking,serving/shared_libraries,serving/watcher,trials/seeds}
    tasks/processes/fork_servers tasks/executors/ray/{command_environment,link}
    flows/services/ray_service flows/slurm/{client,array_job} flows/cli/commands/job/running
)
exempt=$(printf '%s.py:\n' "${unix_only[@]}")
found=$(
    grep -rnE --include='*.py' --exclude-dir=system \
        'sys\.platform|^\s*(import|from) (fcntl|resource|termios|posix|pwd|msvcrt|_winapi)\b' \
        sim_core tasks flows deployments/dashboard
    for platform in "$@"; do
        cache=${MYPY_CACHE_DIR:-.mypy_cache/$platform}
        .venv/bin/mypy --platform "$platform" --cache-dir "$cache" --no-error-summary --no-warn-unused-ignores
        [ $? -le 1 ] || echo "mypy has failed for $platform"
    done
)
if grep -vF "$exempt" <<<"$found" | grep .; then
    echo "Move this code to sim_core/system/machine, or to model_process/system" >&2
    exit 1
fi
