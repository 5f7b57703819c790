#!/usr/bin/env bash
# Build a Windows Python with this checkout of quorumlab, which runs under Wine.
#
#     tests/windows/wine.sh FOLDER
#     FOLDER/run python -m quorumlab.flows.cli.main --version
#
# It needs Debian 12 on x86-64, root and micromamba, and takes 2 GB. A second call only installs what has
# changed. `run` gives its command a network that has only loopback, and ends all Windows processes
# afterwards. Use one `run` at a time for a folder. docs/contributors/tests.md says how Wine differs.
set -euo pipefail
cd "$(dirname "$0")/../.."
mkdir -p "$1"
top=$(realpath "$1")
version=$(cat .python-version)

if [ ! -x /usr/lib/wine/wine64 ] || ! command -v ip >/dev/null || ! command -v x86_64-w64-mingw32-ld >/dev/null; then
    apt-get -o DPkg::Lock::Timeout=600 update -qq
    DEBIAN_FRONTEND=noninteractive apt-get -o DPkg::Lock::Timeout=600 install -y -qq \
        --no-install-recommends wine wine64 iproute2 binutils-mingw-w64-x86-64
fi

mkdir -p "$top/bin"
cat >"$top/run" <<'END'
#!/usr/bin/env bash
top=$(dirname "$(realpath "$0")")
export WINEPREFIX=$top/wine WINEDEBUG=${WINEDEBUG:--all} WINEPATH='C:\python;C:\python\Library\bin'
# No Mono, Gecko, menu or debugger. NumPy needs the C library that comes with Python, not Wine's.
export WINEDLLOVERRIDES='mscoree=;mshtml=;winemenubuilder.exe=;winedbg.exe=;ucrtbase=n,b'
export PREFECT_SERVER_ANALYTICS_ENABLED=false DO_NOT_TRACK=true
export MLFLOW_DISABLE_TELEMETRY=true GX_ANALYTICS_ENABLED=false
# On some processors, the kernel that NumPy's OpenBLAS chooses crashes here with large matrices.
export OPENBLAS_CORETYPE=Sandybridge
export PATH=$top/bin:$PATH LC_ALL=C.UTF-8
unset PYTHONDONTWRITEBYTECODE PYTHONPATH
mkdir -p "$WINEPREFIX"
# Debian's Wine has no preloader, so a randomly placed heap can take an address that Windows needs. That
# process then fails to start. setarch switches the random placement off.
# Wine's `stat` changes a file's access time, so every file would count as read. Hence noatime.
exec unshare --net --mount setarch --addr-no-randomize bash -c '
    ip link set lo up
    mount --bind -o noatime "$WINEPREFIX" "$WINEPREFIX" || exit
    /usr/lib/wine/wineserver --persistent
    trap "/usr/lib/wine/wineserver --kill; /usr/lib/wine/wineserver --wait" EXIT
    "$@"' run "$@"
END
cat >"$top/bin/python" <<'END'
#!/usr/bin/env bash
# Under Wine 8, Python does not start if a standard stream is a Linux file. So it gets pipes instead.
if [ -f /dev/stdin ]; then exec < <(cat); fi
if [ -f /dev/stdout ]; then exec > >(cat); fi
if [ -f /dev/stderr ]; then exec 2> >(cat >&2); fi
/usr/lib/wine/wine64 'C:\python\python.exe' "$@"
code=$?
sleep 0.2 # for cat. Waiting for its end would hang while a service of `quorumlab up` has the pipe
exit $code
END
chmod +x "$top/run" "$top"/bin/*

python=$top/wine/drive_c/python
if ! cmp --silent .python-version "$top/ready"; then
    rm -rf "$top/wine" "$top/tools" "$top/installed.lock"
    "$top/run" /usr/lib/wine/wine64 wineboot --init >"$top/wineboot.log" 2>&1
    "$top/run" /usr/lib/wine/wine64 winecfg -v win10 >>"$top/wineboot.log" 2>&1
    micromamba create --yes --quiet --prefix "$python" --platform win-64 \
        --override-channels --channel conda-forge "python=$version"
    rm -rf "${python:?}/lib" # pip for Linux. To Windows, this folder has the same name as Lib

    # Libraries that are written in Rust ask for random bytes from a file that Wine 8 lacks.
    # This one has no code. It only passes the call on to the older function of Windows.
    printf 'LIBRARY bcryptprimitives\nEXPORTS\nProcessPrng = advapi32.SystemFunction036\n' >"$top/random.def"
    x86_64-w64-mingw32-as -o "$top/empty.o" /dev/null
    x86_64-w64-mingw32-ld --shared --entry 0 "$top/empty.o" "$top/random.def" \
        -o "$top/wine/drive_c/windows/system32/bcryptprimitives.dll"
    cp .python-version "$top/ready"
fi
# Python calls two more functions that Wine 8 lacks. A sitecustomize.py would be hidden by that of the tests.
rm -f "$python/DLLs/_wmi.pyd" "$python/Lib/sitecustomize.py"
cp tests/windows/stand_ins/*.py "$python/Lib"
echo 'import _copy_file' >"$python/Lib/site-packages/wine.pth"

install() {
    "$top/tools/bin/uv" pip install --quiet --python "$top/tools/bin/python" --python-platform windows \
        --python-version "$version" --target "$python/Lib/site-packages" "$@"
}
if [ ! -x "$top/tools/bin/uv" ]; then # pip cannot install for another system from a lock file
    .venv/bin/python -m venv "$top/tools"
    "$top/tools/bin/pip" install --quiet uv
fi
if ! cat requirements.lock requirements-dev.lock | cmp --silent - "$top/installed.lock"; then
    install --requirement requirements.lock
    # shellcheck disable=SC2046 # one word for each package
    install $(grep -oE '^(hypothesis|ipython|pypdf|pytest|pytest-timeout|pytest-xdist|rtree|statsmodels)==[^ ]+' requirements-dev.lock)
    cat requirements.lock requirements-dev.lock >"$top/installed.lock"
fi
install --no-deps --reinstall .
