#!/usr/bin/env bash
# `make test-containers`: install what is missing, fetch all that the images are made of, and then run
# the tests in a network that has no route out. Further arguments go to pytest.
set -euo pipefail
if [ "$(id -u)" != 0 ]; then
    echo "Containers in a network of their own need root: sudo make test-containers" >&2
    exit 1
fi
export CONTAINER_CACHE=${CONTAINER_CACHE:-$HOME/.cache/quorumlab-containers}
export PATH=$CONTAINER_CACHE/programs/bin:$PATH
packages=(podman runc netavark aardvark-dns catatonit iptables iproute2 procps mmdebstrap)
command -v containerd >/dev/null || packages+=(containerd) # Docker brings its own
command -v htpasswd >/dev/null || packages+=(apache2-utils)
if [ -z "${CHROMIUM:-}" ] && ! command -v chromium chromium-browser google-chrome >/dev/null; then
    packages+=(chromium)
fi
if ! dpkg --status "${packages[@]}" >/dev/null 2>&1; then
    apt-get update -qq
    apt-get install -y -qq --no-install-recommends "${packages[@]}"
fi
if [ ! -e "$CONTAINER_CACHE/programs/bin/coredns" ]; then # Debian 12 lacks these, or has old versions
    if ! command -v micromamba >/dev/null; then
        echo "Install micromamba, which fetches Compose and Kubernetes from conda-forge." >&2
        exit 1
    fi
    micromamba create --yes --quiet --prefix "$CONTAINER_CACHE/programs" --channel conda-forge \
        docker-compose kubernetes-{client,node,server}=1.34 etcd cni-plugins coredns
fi
.venv/bin/python -m tests.support.containers.downloads
report=$(mktemp)
trap 'rm "$report"' EXIT
unshare --net sh -c 'ip link set lo up && exec "$@"' - .venv/bin/python -m pytest --verbose -m nightly \
    -ra --junit-xml "$report" tests/nightly/deployments/test_{containers,pods}.py "$@"
if grep --quiet '<skipped' "$report"; then
    echo "Tests were skipped, for the reasons above. No other target runs them, so this is a failure." >&2
    exit 1
fi
