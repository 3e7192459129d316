# A Kubernetes cluster of one node, and what the tests do with it. The node runs in a user namespace.
# Its DNS lookups take 200 ms, and their answers are cached for 30 s. Its own programs run at a
# low priority, because a real control plane does not compete with the pods for CPU time.
source "$root/.ci/containers/lib.sh"
node=10.88.0.1
export KUBECONFIG=$PWD/kubeconfig KUBECACHEDIR=$PWD/cache CONTAINERD_ADDRESS=/run/containerd/containerd.sock

# start_node ARCHIVE starts the cluster, with the images in an archive.
start_node() {
	step "starting a node"
	ip link add cni0 up type bridge
	ip address add $node/24 dev cni0
	start_containerd
	start_control_plane
	start_dns
	soon ctr version
	ctr --namespace k8s.io images import "$1" >/dev/null
	start_kubelet
	soon kubectl wait --for condition=Ready node/sandbox
	create_volumes 16
}

start_containerd() {
	mkdir cni
	cat >cni/pods.conflist <<-END
		{"cniVersion": "1.0.0", "name": "pods", "plugins": [
		{"type": "bridge", "bridge": "cni0", "isGateway": true, "ipam": {"type": "host-local", "subnet": "${node%.*}.0/24"}}]}
	END
	cat >containerd.toml <<-END
		version = 2
		disabled_plugins = ["io.containerd.internal.v1.opt", $(printf '"io.containerd.snapshotter.v1.%s",' aufs btrfs devmapper zfs)]
		[plugins."io.containerd.grpc.v1.cri"]
		sandbox_image = "docker.io/library/pause:local"
		cni = {bin_dir = "/usr/lib/cni", conf_dir = "$PWD/cni"}
		disable_apparmor = true
		disable_hugetlb_controller = true
		restrict_oom_score_adj = true
	END
	nice containerd --config containerd.toml >containerd.log 2>&1 &
}

start_control_plane() {
	local token
	token=$(openssl rand -hex 16)
	echo "$token,admin,1,system:masters" >tokens
	openssl genrsa -out accounts.key 2048 2>/dev/null
	openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -noenc -subj /CN=api -keyout api.key -out api.pem 2>/dev/null
	cat >kubeconfig <<-END
		{"apiVersion": "v1", "kind": "Config", "current-context": "c",
		"clusters": [{"name": "c", "cluster": {"server": "https://$node:6443", "certificate-authority": "$PWD/certs/apiserver.crt"}}],
		"users": [{"name": "c", "user": {"token": "$token"}}], "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}]}
	END
	nice etcd --data-dir etcd --unsafe-no-fsync >etcd.log 2>&1 &
	nice kube-apiserver --etcd-servers http://127.0.0.1:2379 --{bind,advertise}-address=$node --endpoint-reconciler-type none \
		--cert-dir certs --token-auth-file tokens --service-cluster-ip-range 10.96.0.0/24 \
		--service-account-{key,signing-key}-file=accounts.key --service-account-issuer https://localhost \
		--kubelet-preferred-address-types InternalIP --kubelet-client-certificate api.pem --kubelet-client-key api.key >api.log 2>&1 &
	soon kubectl get --raw /readyz
	nice kube-controller-manager --kubeconfig kubeconfig --secure-port 0 --leader-elect=false \
		--controllers statefulset,job,cronjob,serviceaccount,disruption,endpointslice,garbagecollector,nodelifecycle \
		--controllers persistentvolume-binder,pvc-protection,pv-protection >manager.log 2>&1 &
	nice kube-scheduler --kubeconfig kubeconfig --secure-port 0 --leader-elect=false >scheduler.log 2>&1 &
}

start_dns() {
	cat >Corefile <<-END
		.:5353 {
			bind $node
			kubernetes cluster.local in-addr.arpa {
				kubeconfig $KUBECONFIG c
				ttl 30
			}
			cache 30
		}
	END
	coredns -conf Corefile >dns.log 2>&1 &
	python3 "$here/slowdns.py" $node 5353 0.2 >slowdns.log 2>&1 &
}

start_kubelet() {
	cat >kubelet.yaml <<-END
		apiVersion: kubelet.config.k8s.io/v1beta1
		kind: KubeletConfiguration
		featureGates: {KubeletInUserNamespace: true}
		address: $node
		authentication: {anonymous: {enabled: false}, webhook: {enabled: false}, x509: {clientCAFile: $PWD/api.pem}}
		authorization: {mode: AlwaysAllow}
		containerRuntimeEndpoint: unix://$CONTAINERD_ADDRESS
		cgroupDriver: cgroupfs
		clusterDNS: [$node]
		clusterDomain: cluster.local
		resolvConf: ""
		volumePluginDir: $PWD/plugins
		# The machine's swap, disk and limits are not this node's business.
		failSwapOn: false
		evictionHard: {memory.available: 10Mi}
		imageGCHighThresholdPercent: 100
		makeIPTablesUtilChains: false
		maxOpenFiles: 4096
		oomScoreAdj: 0
	END
	nice kubelet --config kubelet.yaml --kubeconfig kubeconfig --node-ip $node >kubelet.log 2>&1 &
}

# create_volumes COUNT creates empty volumes for claims to take. Each is used only once.
create_volumes() {
	local i
	for ((i = 0; i < $1; i++)); do
		mkdir -p volumes/$i/lost+found
		chmod 700 volumes/$i/lost+found
		cat <<-END
			{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": "volume-$i"}, "spec": {
			"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "local": {"path": "$PWD/volumes/$i"},
			"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [{"key": "kubernetes.io/hostname", "operator": "Exists"}]}]}}}}
		END
	done | kubectl create -f - >/dev/null
}

# use_namespace NAME continues in a new namespace with restricted Pod Security, and in a directory
# of that name. If the shell fails, it shows the pods and their logs.
use_namespace() {
	mkdir "$SANDBOX/$1"
	cd "$SANDBOX/$1"
	ln -s "$root/packaging" .
	cp "$SANDBOX/kubeconfig" .
	export KUBECONFIG=$PWD/kubeconfig
	kubectl create namespace "$1"
	kubectl label namespace "$1" pod-security.kubernetes.io/{enforce,warn}=restricted
	kubectl config set-context --current --namespace "$1"
	trap '[ $? = 0 ] || show_pods' EXIT
}

show_pods() {
	local pod
	set +e
	kubectl get pods -o wide
	kubectl get events --field-selector type=Warning | tail -n 20
	for pod in $(kubectl get pods -o name); do kubectl logs --all-containers --prefix --timestamps --tail 30 "$pod"; done
}

# at POD ARG... runs conch in a peer's pod.
at() { kubectl exec "$1" -- /conch "${@:2}"; }

# await_peers COUNT waits until that many pods of the StatefulSet exist, and are ready.
await_peers() {
	local template='{{range .items}}.{{range .status.conditions}}{{if eq .type "Ready"}}{{.status}}{{end}}{{end}}{{end}}'
	soon prints "^(\.True){$1}$" kubectl get pods -l app=conch -o "go-template=$template"
}

# start_long_job starts $long_job in the pod of the Job or CronJob on stdin, and waits until it has its lock.
start_long_job() {
	kubectl create --dry-run=client -o json -f - | jq '{apiVersion, kind: "Job", metadata: {name: "long"}, spec: (.spec.jobTemplate // .).spec}
		| .spec.backoffLimit = 0 | .spec.template.spec.containers[0].command = $ARGS.positional' --args -- "${long_job[@]}" | kubectl create -f -
	soon prints 'inside, with token' kubectl logs job/long --container job
	token=$(kubectl logs job/long --container job | sed -n 's/^inside, with token //p')
}

# expect_held wants the long job to run, and the cluster to know its hold by the first token.
expect_held() {
	prints '^Running$' kubectl get pods -l job-name=long -o 'jsonpath={.items[*].status.phase}' >/dev/null
	prints "\b$token\b" at conch-0 why nightly-long
}

# expect_no_restarts wants no container to have crashed or failed a probe.
expect_no_restarts() { prints '^[0 ]+$' kubectl get pods -o 'jsonpath={..restartCount}' >/dev/null; }
