#!/usr/bin/env bash
# `make test-containers`: install what is missing, fetch all that the images are made of, and then run
# the tests in a network that has no route out. Further arguments go to pytest.
set -euo pipefail
if [ "$(id -u)" != 0 ]; then
    echo "Containers in a network of their own need root: sudo make test-containers" >&2
    exit 1
fi
export CONTAINER_CACHE=${CONTAINER_CACHE:-$HOME/.cache/quorumlab-containers}
export PATH=$PATH:$CONTAINER_CACHE/programs/bin
packages=(podman runc netavark aardvark-dns catatonit iptables iproute2 mmdebstrap)
if [ -z "${CHROMIUM:-}" ] && ! command -v chromium chromium-browser google-chrome >/dev/null; then
    packages+=(chromium)
fi
if ! dpkg --status "${packages[@]}" >/dev/null 2>&1; then
    apt-get update -qq
    apt-get install -y -qq --no-install-recommends "${packages[@]}"
fi
if ! hash docker-compose kubectl 2>/dev/null; then # Debian 12 has versions that are too old
    if ! command -v micromamba >/dev/null; then
        echo "Install docker-compose 2.24 or later and kubectl, or micromamba, which fetches them." >&2
        exit 1
    fi
    micromamba create --yes --quiet --prefix "$CONTAINER_CACHE/programs" --channel conda-forge \
        docker-compose kubernetes-client
fi
.venv/bin/python -m tests.support.containers.downloads
exec unshare --net sh -c 'ip link set lo up && exec "$@"' - .venv/bin/python -m pytest --verbose -m nightly \
    tests/nightly/deployments/test_containers.py tests/nightly/deployments/test_pods.py "$@"
