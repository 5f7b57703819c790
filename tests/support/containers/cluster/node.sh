# The first process of the node: `bash node.sh FOLDER`, in new namespaces. See __init__.py.
# It ends when its input is closed, and the kernel then ends all others and removes their mounts.
set -eu
folder=$1
hostname localhost # so the API server reaches the kubelet through loopback

# The programs have fixed paths for their state.
for path in /run /var/lib /var/log; do
    mkdir -p "$folder$path"
    mount --bind "$folder$path" $path
done
mount --make-rshared /

cp -r "$(dirname "$0")" /run/cluster
cd /run/cluster
ln -s "$(dirname "$(command -v cnitool)")/../lib/cni" plugins
ip link add pods type bridge
ip address add 10.244.0.1/24 dev pods
ip link set pods up
sysctl net.ipv4.ip_forward=1 # of this network only

# One certificate serves the API server, and identifies all of its clients.
openssl req -x509 -newkey rsa:2048 -nodes -keyout api.key -out api.crt \
    -subj /O=system:masters/CN=admin -addext subjectAltName=IP:127.0.0.1 2> /dev/null
export KUBECONFIG=/run/cluster/kubeconfig KUBECACHEDIR=/run/cluster/cache
kubectl config set-cluster test --server https://127.0.0.1:6443 --certificate-authority api.crt
kubectl config set-credentials admin --client-certificate api.crt --client-key api.key
kubectl config set-context test --cluster test --user admin
kubectl config use-context test

start() { "$@" > "/var/log/$1.log" 2>&1 & }
start containerd --config containerd.toml
start etcd --data-dir /var/lib/etcd
start kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 \
    --advertise-address 10.244.0.1 --service-cluster-ip-range 10.96.0.0/24 \
    --tls-cert-file api.crt --tls-private-key-file api.key --client-ca-file api.crt \
    --kubelet-client-certificate api.crt --kubelet-client-key api.key \
    --authorization-mode RBAC \
    --service-account-issuer test --service-account-key-file api.key \
    --service-account-signing-key-file api.key
ctr --namespace k8s.io images import "$folder/images.tar"
rm "$folder/images.tar"
timeout 300 sh -c 'until kubectl get --raw /readyz 2> /dev/null; do sleep 1; done'
controller=(--kubeconfig kubeconfig --leader-elect=false --secure-port 0)
start kube-controller-manager "${controller[@]}" --flex-volume-plugin-dir /var/lib/volume-plugins
start kube-scheduler "${controller[@]}"

# When it starts, the kubelet changes these settings of the whole machine, and no option prevents that.
sysctl vm.overcommit_memory vm.panic_on_oom kernel.panic kernel.panic_on_oops \
    kernel.keys.root_maxkeys kernel.keys.root_maxbytes > kernel_settings
trap 'sysctl --load=kernel_settings' EXIT
start kubelet --kubeconfig kubeconfig --config kubelet.yaml --node-ip 10.244.0.1
start kube-proxy --kubeconfig kubeconfig --conntrack-max-per-core 0 --oom-score-adj 0 \
    --healthz-bind-address 127.0.0.1 --masquerade-all
start coredns
kubectl wait --for create node/localhost --timeout 120s
kubectl wait --for condition=Ready node/localhost --timeout 120s
sysctl --load=kernel_settings
trap - EXIT

# Unlike a `hostPath`, a local volume gets a pod's `fsGroup`. The manifests have four claims.
for number in 1 2 3 4; do
    mkdir -p /var/lib/volumes/$number
    sed "s/NUMBER/$number/" volume.yaml | kubectl apply --filename -
done
touch ready
read -r || true
