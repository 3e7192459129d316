# Follows docs/kubernetes.md and docs/voters.md against a real API server and controller manager,
# with restricted Pod Security. There is no kubelet: run_pod, follow_pods and kubectl do its work, so
# network policies and resource limits have no effect. ".ci/deep kubernetes" runs this as process 1
# of namespaces of its own, with a directory to work in.
set -euo pipefail
[ $$ = 1 ] || { echo "run this with .ci/deep kubernetes" >&2; exit 64; }
source=$PWD
cd "$1"
ln -s "$source/packaging" .
trap '[ $? = 0 ] || tail -n 20 ./*.log' EXIT

# soon COMMAND... repeats a command until it succeeds.
soon() {
	local end=$((SECONDS + 600))
	until "$@" >soon.log 2>&1; do
		[ $SECONDS -lt $end ] || { echo "waited in vain for: $*"; return 1; }
		sleep 2
	done
}

# kubectl is the real one, except that "kubectl exec POD -- COMMAND..." enters the peer's container itself.
kubectl() {
	[ "$1" = exec ] || { command kubectl "$@"; return; }
	CONCH_ADDR=unix:/run/conch/conch.sock nsenter --target "$(pgrep --parent "$(cat "$namespace-$2-peer.pid")")" \
		--net --pid --mount --root --wd --setuid 65532 --setgid 65532 "${@:4}"
}
export -f kubectl

start_control_plane() {
	local token
	token=$(openssl rand -hex 16)
	echo "$token,admin,1,system:masters" >tokens
	openssl genrsa -out accounts.key 2048
	etcd --data-dir etcd --unsafe-no-fsync >etcd.log 2>&1 &
	kube-apiserver --etcd-servers http://127.0.0.1:2379 --bind-address 127.0.0.1 --advertise-address 127.0.0.1 \
		--endpoint-reconciler-type none --cert-dir certs --token-auth-file tokens --service-cluster-ip-range 10.96.0.0/24 \
		--service-account-{key,signing-key}-file=accounts.key --service-account-issuer https://localhost >api.log 2>&1 &
	export KUBECONFIG=$PWD/kubeconfig KUBECACHEDIR=$PWD/cache
	cat >kubeconfig <<-END
		{"apiVersion": "v1", "kind": "Config", "current-context": "c",
		"clusters": [{"name": "c", "cluster": {"server": "https://127.0.0.1:6443", "certificate-authority": "certs/apiserver.crt"}}],
		"users": [{"name": "c", "user": {"token": "$token"}}], "contexts": [{"name": "c", "context": {"cluster": "c", "user": "c"}}]}
	END
	soon kubectl get --raw /readyz
	kube-controller-manager --kubeconfig kubeconfig --secure-port 0 --leader-elect=false \
		--controllers statefulset,job,serviceaccount,disruption,garbagecollector >manager.log 2>&1 &
}

# use_namespace NAME NETWORK creates a namespace whose pods get the addresses NETWORK.1 and up.
use_namespace() {
	export namespace=$1
	network=$2 pods=0
	touch "$namespace.hosts"
	echo "=== $namespace"
	kubectl create namespace "$namespace"
	kubectl label namespace "$namespace" pod-security.kubernetes.io/{enforce,warn}=restricted
	kubectl config set-context --current --namespace "$namespace"
	ip address add "$network.254/24" dev pods
}

# manual NAME runs the block of the manual that is marked with this name.
manual() {
	sed -n "/^<!-- kubernetes: $1 -->/,/^\$/p" "$source"/docs/{kubernetes,voters}.md | grep -v '^[<`]' | grep . >block.sh
	bash -ex block.sh
}

# fill_volume DIR creates the volume that is described on stdin.
fill_volume() {
	local volume kind name file text
	volume=$(cat)
	mkdir -p "$1"
	read -r kind name < <(jq -r 'if .secret then "secret \(.secret.secretName)" elif .configMap then "configmap \(.configMap.name)" else "empty" end' <<<"$volume")
	if [ "$kind" != empty ]; then
		kubectl get "$kind" "$name" -o json |
			jq -r '.kind as $kind | .data | to_entries[] | "\(.key) \(if $kind == "Secret" then .value else .value | @base64 end)"' |
			while read -r file text; do base64 -d <<<"$text" >"$1/$file"; done
		chmod "$(printf %o "$(jq '(.secret // .configMap).defaultMode' <<<"$volume")")" "$1"/*
	fi
	chmod g+w "$1"
}

# run_pod NAME runs the containers of a pod in a network namespace, each in a root of its own. The
# output of a container is in NAMESPACE-POD-CONTAINER.log, and its exit code in the same with .code.
run_pod() {
	local pod=$namespace-$1 ip=$network.$((++pods)) spec item
	spec=$(kubectl get pod "$1" -o json | jq -c .spec | sed "s/\$(POD_NAME)/$1/g")
	[[ $1 != conch-* ]] || echo "$ip conch $1" >>"$namespace.hosts" # The service leads to all peers.
	ip netns add "$pod"
	ip link add "$namespace$pods" master pods up type veth peer eth0 netns "$pod"
	printf '%s\n' 'link set lo up' "address add $ip/24 dev eth0" 'link set eth0 up' | ip -n "$pod" -batch -
	while read -r item; do
		fill_volume "$pod/volumes/$(jq -r .name <<<"$item")" <<<"$item"
	done < <(jq -c '.volumes[]' <<<"$spec")
	chgrp -R "$(jq .securityContext.fsGroup <<<"$spec")" "$pod/volumes"
	while read -r item; do
		run_container "$pod" "$item" "$(jq -r '.securityContext | "\(.runAsUser):\(.runAsGroup)"' <<<"$spec")"
		probe "$ip" "$item" startupProbe
	done < <(jq -c '.initContainers[]?, .containers[]' <<<"$spec")
}

# run_container POD CONTAINER USER starts a container in what packaging/docker/Dockerfile describes.
run_container() {
	local name root volume path words variables
	name=$(jq -r .name <<<"$2")
	root=$1/$name
	mkdir -p "$root"/{bin,dev,etc,proc}
	cp "$(command -v conch)" "$root/bin"
	ln -sf bin/conch "$root/conch"
	cp -af /dev/null "$root/dev"
	[ "$(jq -r .image <<<"$2")" = conch:local ] || cp --parents /bin/sh $(ldd /bin/sh | grep -o '/[^ ]*') "$root"
	ln -f "$namespace.hosts" "$root/etc/hosts"
	while read -r volume path; do
		mkdir -p "$root$path"
		mount --bind "$1/volumes/$volume" "$root$path"
	done < <(jq -r '.volumeMounts[] | "\(.name) \(.mountPath)"' <<<"$2")
	mapfile -t words < <(jq -r '(.command // ["conch"])[], .args[]?' <<<"$2")
	mapfile -t variables < <(jq -r '.env[] | select(.value) | "\(.name)=\(.value)"' <<<"$2")
	(
		set +e
		ip netns exec "$1" unshare --pid --fork --mount-proc="$root/proc" \
			env -i PATH=/bin "${variables[@]}" "$(command -v chroot)" --userspec="$3" "$root" "${words[@]}" </dev/null >"$1-$name.log" 2>&1 &
		echo $! >"$1-$name.pid"
		wait $!
		echo $? >"$1-$name.code"
	) &
}

# stop_pod NAME ends a peer in good order. Of its volumes, only the claim keeps its contents.
stop_pod() {
	local pod=$namespace-$1 hosts
	kill "$(pgrep --parent "$(cat "$pod-peer.pid")")"
	soon test -s "$pod-peer.code"
	rm "$pod-peer.code"
	ip netns delete "$pod"
	find "$pod/volumes" -mindepth 2 ! -path "$pod/volumes/state/*" -delete
	hosts=$(grep -v " $1\$" "$namespace.hosts")
	echo "$hosts" >"$namespace.hosts"
}

# peer_pods prints the name and the UID of each pod of the StatefulSet.
peer_pods() { kubectl get pods -l app=conch -o jsonpath='{range .items[*]}{.metadata.name} {.metadata.uid}{"\n"}{end}'; }

# report_ready NAME tells the API server when a peer is ready. A rollout waits for that.
report_ready() {
	probe "$(awk -v pod="$1" '$3 == pod { print $1 }' "$namespace.hosts")" "$(kubectl get pod "$1" -o json | jq -c '.spec.containers[0]')" readinessProbe
	kubectl patch pod "$1" --subresource status --type merge -p '{"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}'
}

# follow_pods stops and starts peers as their pods go and come. Those listed in the file running
# run already. Each new pod gets a new address.
follow_pods() {
	local name
	pods=100
	for name in $(cut -d' ' -f1 running); do report_ready "$name"; done
	while sleep 1; do
		peer_pods >wanted
		for name in $(comm -23 running wanted | cut -d' ' -f1); do stop_pod "$name"; done
		for name in $(comm -13 running wanted | cut -d' ' -f1); do
			run_pod "$name"
			report_ready "$name"
		done
		mv wanted running
	done
}

# probe IP CONTAINER PROBE waits until a probe succeeds, if the container has it. Like a kubelet,
# it shows no certificate and checks none.
probe() {
	local url
	url=$(jq -r --arg ip "$1" ".$3.httpGet"' // empty | "\(.scheme)://\($ip):\(.port)\(.path)"' <<<"$2")
	[ -z "$url" ] || soon curl --fail --silent --show-error --insecure --noproxy '*' "$url"
}

has_pods() { [ "$(kubectl get pods -o name | wc -l)" = "$1" ]; }

# run_all runs the three peers and the job.
run_all() {
	local i peer
	soon has_pods 4
	for i in 0 1 2; do run_pod conch-$i; done
	peer=$(kubectl get pod conch-0 -o json | jq -c '.spec.containers[0]')
	for i in 1 2 3; do
		probe "$network.$i" "$peer" livenessProbe
		probe "$network.$i" "$peer" readinessProbe
	done
	run_job
}

# run_job wants the job to get its lock.
run_job() {
	local job
	job=$(kubectl get pods -l job-name -o jsonpath='{.items[0].metadata.name}')
	run_pod "$job"
	soon test -s "$namespace-$job-job.code"
	grep 'inside, with token [0-9]' "$namespace-$job-job.log"
	[ "$(cat "$namespace-$job-job.code")" = 0 ]
}

runs_peers() { [ "$(wc -l <running)" = "$1" ]; }
has_voters() { kubectl exec conch-0 -- /conch voters | grep "$1 of $1 voters are up"; }

# change_voters DIR opts in with the manifests of a directory. It grows and shrinks the cluster twice,
# since the second time finds the volumes of the first. A note has to stay, and a new job to work.
change_voters() {
	local follower
	peer_pods >running
	follow_pods >"$namespace-kubelet.log" 2>&1 &
	follower=$!
	kubectl exec conch-0 -- /conch note set kept before
	kubectl kustomize "$1" | sed 's/^    ttl = .*/&\n    managed = true/' | kubectl apply -f -
	manual managed
	for _ in 1 2; do
		manual grow
		has_voters 5
		manual shrink
		soon runs_peers 3
		has_voters 3
	done
	kill $follower
	kubectl exec conch-1 -- /conch note get kept | grep before
	kubectl replace --force --cascade=foreground -f "$1/job.yaml"
	soon has_pods 4
	run_job
}

mount -t tmpfs none /run # for ip netns
ip link set lo up
ip link add pods up type bridge
start_control_plane

use_namespace tls 10.1.1
manual tls
run_all
kubectl get pods -l job-name -o json | jq -e '.items[0].spec | .initContainers == null and (.containers | length) == 1'
kubectl run careless --image none 2>careless.log && exit 1
grep 'violates PodSecurity' careless.log
manual certificates
change_voters packaging/kubernetes-tls

use_namespace plain 10.1.2
sed 's/storage: .*/storage: 64Mi/' packaging/kubernetes/conch.yaml | kubectl apply -f -
soon has_pods 3
manual volumes
manual plain
kubectl apply --warnings-as-errors -f packaging/kubernetes
run_all
change_voters packaging/kubernetes
