#!/usr/bin/env bash
# Runs a command on the only node of a real Kubernetes, which ends with it. Needs root and cgroup v1.
#
#   cluster.sh TOOLS SCHISM COMMAND...
#
# TOOLS is the directory of install.sh. The image localhost/schism has the program SCHISM and BusyBox.
# The cluster has its own network without a route out, and its own mounts, processes and cgroups.
set -euo pipefail

CONTROLLERS=(blkio cpu cpuacct cpuset devices freezer memory pids name=systemd)
ADDRESS=10.200.0.1
# The default of most distributions, with which peers learn a restarted pod's address late.
DNS_CACHE_SECONDS=30

retry() {
    local deadline=$((SECONDS + 120))
    until "$@" >/dev/null 2>&1; do
        ((SECONDS < deadline)) || { echo "error: timed out: $*" >&2; tail -n 5 "$STATE"/*.log >&2; return 1; }
        sleep 0.2
    done
}

# Outside the namespaces: creates the cgroups and the state directory, and removes them afterwards.
supervise() {
    STATE=$(mktemp -d)
    export STATE
    cgroups=()
    trap clean_up EXIT
    local controller parent
    for controller in "${CONTROLLERS[@]}"; do
        parent=/sys/fs/cgroup/${controller#name=}$(sed -n "s/^[0-9]*:$controller://p" /proc/self/cgroup)
        mkdir "$parent/schism-kubernetes-$$"
        cgroups+=("$parent/schism-kubernetes-$$")
        if [ "$controller" = cpuset ]; then
            for file in cpuset.cpus cpuset.mems; do cat "$parent/$file" >"${cgroups[-1]}/$file"; done
        fi
    done
    (
        for cgroup in "${cgroups[@]}"; do echo $BASHPID >"$cgroup/cgroup.procs"; done
        exec setpriv --pdeathsig KILL unshare --net --mount --pid --uts --ipc --cgroup --kill-child --mount-proc "$0" "$@"
    ) &
    node=$!
    wait $node
}

clean_up() {
    kill -KILL "${node:-}" 2>/dev/null || true
    for cgroup in "${cgroups[@]}"; do retry find "$cgroup" -depth -type d -delete; done
    rm -rf --one-file-system "$STATE"
}

isolate() {
    local name
    for name in /run /var/lib /var/log /sys/fs/cgroup; do mount -t tmpfs none $name; done
    for name in "${CONTROLLERS[@]}"; do mount --mkdir -t cgroup -o "$name" none "/sys/fs/cgroup/${name#name=}"; done
    # These settings belong to the whole machine, so the kubelet may only write copies of them.
    for name in fs kernel vm; do mount --bind -o ro /proc/sys/$name /proc/sys/$name; done
    for name in kernel/{panic,panic_on_oops,keys/root_maxbytes,keys/root_maxkeys} vm/{overcommit_memory,panic_on_oom}; do
        cat "/proc/sys/$name" >"/run/${name##*/}"
        mount --bind "/run/${name##*/}" "/proc/sys/$name"
    done
    mount --make-rshared /
    hostname node
    ip -batch - <<END
link set lo up
link add node up type bridge
address add $ADDRESS/24 dev node
route add 10.96.0.0/24 dev node
END
    echo 1 >/proc/sys/net/ipv4/ip_forward
    unset {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
}

write_configuration() {
    local token
    token=$(openssl rand -hex 16)
    echo "$token,admin,admin,system:masters" >tokens.csv
    openssl req -x509 -newkey rsa:2048 -nodes -days 1 -subj /CN=kubernetes -keyout key.pem -out cert.pem \
        -addext "subjectAltName=IP:$ADDRESS" 2>/dev/null
    kubectl config set-cluster local --server "https://$ADDRESS:6443" --certificate-authority "$STATE/cert.pem"
    kubectl config set-credentials admin --token "$token"
    kubectl config set-context local --cluster local --user admin
    kubectl config use-context local
    cat >containerd.toml <<END
version = 2
root = "$STATE/containerd"
plugins."io.containerd.internal.v1.opt".path = "$STATE/opt"
[plugins."io.containerd.grpc.v1.cri"]
cni = { bin_dir = "$tools/debian/usr/lib/cni", conf_dir = "$STATE/cni" }
disable_apparmor = true
restrict_oom_score_adj = true
sandbox_image = "localhost/schism:latest"
END
    mkdir cni
    cat >cni/pods.conf <<END
{ "cniVersion": "0.4.0", "name": "pods", "type": "ptp",
  "ipam": { "type": "host-local", "subnet": "10.244.0.0/24", "routes": [{ "dst": "0.0.0.0/0" }] } }
END
    cat >kubelet.yaml <<END
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication: { anonymous: { enabled: true }, webhook: { enabled: false } }
authorization: { mode: AlwaysAllow }
clusterDNS: [$ADDRESS]
clusterDomain: cluster.local
containerRuntimeEndpoint: unix://$CONTAINERD_ADDRESS
enforceNodeAllocatable: []
evictionHard: { memory.available: 0% }
failCgroupV1: false
failSwapOn: false
imageGCHighThresholdPercent: 100
makeIPTablesUtilChains: false
maxOpenFiles: $(ulimit -Hn)
oomScoreAdj: 0
resolvConf: ""
volumePluginDir: $STATE/plugins
END
    cat >Corefile <<END
. {
    bind $ADDRESS
    cache $DNS_CACHE_SECONDS
    kubernetes cluster.local {
        kubeconfig $KUBECONFIG local
        ttl $DNS_CACHE_SECONDS
    }
}
END
}

# Its default command waits forever, so it also serves as the sandbox of each pod.
import_image() {
    mkdir -p image/{bin,etc,root} && mkdir -m 1777 image/tmp
    cp "$(command -v busybox)" image/bin
    cp "$schism" image/bin/schism
    for applet in $(busybox --list); do [ -e "image/bin/$applet" ] || ln -s busybox "image/bin/$applet"; done
    { ldd "$schism" | grep -o '/[^ ]*' || true; } | xargs -r cp -L --parents -t image
    printf '%s\n' root:x:0:0::/root:/bin/sh nobody:x:65534:65534::/:/bin/sh >image/etc/passwd
    tar -C image -cf layer.tar .
    cat >config.json <<END
{ "architecture": "$(dpkg --print-architecture)", "os": "linux", "config": { "Env": ["PATH=/bin"], "Cmd": ["sleep", "inf"] },
  "rootfs": { "type": "layers", "diff_ids": ["sha256:$(sha256sum layer.tar | cut -c-64)"] } }
END
    echo '[{ "Config": "config.json", "RepoTags": ["localhost/schism:latest"], "Layers": ["layer.tar"] }]' >manifest.json
    tar -c manifest.json config.json layer.tar | ctr --namespace k8s.io images import -
}

start() { "$@" >"$1.log" 2>&1 & }

start_cluster() {
    start containerd --config containerd.toml
    start etcd --data-dir /run/etcd
    start kube-apiserver --etcd-servers http://127.0.0.1:2379 --advertise-address $ADDRESS --allow-privileged \
        --authorization-mode RBAC --token-auth-file tokens.csv --tls-cert-file cert.pem --tls-private-key-file key.pem \
        --service-account-issuer local --service-account-key-file cert.pem --service-account-signing-key-file key.pem \
        --service-cluster-ip-range 10.96.0.0/24 --kubelet-preferred-address-types InternalIP --watch-cache=false
    retry ctr version
    import_image
    retry kubectl get --raw /readyz
    local common=(--kubeconfig "$KUBECONFIG" --leader-elect=false --secure-port 0)
    start kube-scheduler "${common[@]}"
    start kube-controller-manager "${common[@]}" --service-account-private-key-file key.pem --root-ca-file cert.pem \
        --flex-volume-plugin-dir plugins
    start kubelet --kubeconfig "$KUBECONFIG" --config kubelet.yaml --root-dir "$STATE/kubelet" --node-ip $ADDRESS
    retry kubectl wait --for condition=Ready node/node
    start kube-proxy --kubeconfig "$KUBECONFIG" --proxy-mode nftables --conntrack-max-per-core 0 --oom-score-adj 0
    start coredns -conf Corefile
    retry kubectl get serviceaccount default
}

[ $# -ge 3 ] || { echo "usage: cluster.sh TOOLS SCHISM COMMAND..." >&2; exit 2; }
# Only the first process of a new PID namespace may go on, because it mounts over the machine's directories.
if [ $$ != 1 ] || [ -z "${STATE:-}" ]; then
    supervise "$@"
    exit
fi
tools=$(realpath "$1")
schism=$(realpath "$2")
export PATH=$tools/conda/bin:$tools/debian/usr/bin:$tools/debian/bin:$PATH
export KUBECONFIG=$STATE/kubeconfig KUBECACHEDIR=$STATE/cache CONTAINERD_ADDRESS=/run/containerd/containerd.sock
isolate
(cd "$STATE"; write_configuration; start_cluster) >/dev/null
"${@:3}"
