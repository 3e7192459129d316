# kubernetes-upgrade.sh IMAGES RELEASE sets up clusters from the manifests and images of the source tree
# RELEASE, with and without certificates. It upgrades both, and changes their voters, while a job holds a lock.
source "$root/.ci/containers/node.sh"
release=$2

# released passes manifests on with the images of the release.
released() { sed -E 's/(image: conch(-job)?):local/\1:released/'; }

# run_job runs the example job on stdin.
run_job() {
	kubectl delete job nightly-report --ignore-not-found --cascade=foreground
	kubectl apply --warnings-as-errors -f -
	soon prints 'inside, with token [0-9]' kubectl logs job/nightly-report --container job
	kubectl wait --for condition=complete --timeout 5m job/nightly-report
}

# await_released waits for the released peers, and stores a note.
await_released() {
	await_peers 3
	at conch-0 note set kept before
}

# expect_upgraded DIR wants new peers, at which the released job of a directory still works.
expect_upgraded() {
	kubectl rollout status --timeout 10m statefulset conch
	prints '^(conch:local ?){3}$' kubectl get pods -l app=conch -o 'jsonpath={.items[*].spec.containers[0].image}'
	expect_held
	released <"$release/$1/job.yaml" | run_job
}

# change_voters DIR grows and shrinks the cluster twice, since the second time finds the volumes of the first.
change_voters() {
	step "changing the voters"
	kubectl kustomize "$1" | sed 's/^    ttl = .*/&\n    managed = true/' | kubectl apply -f -
	manual 'kubernetes: managed'
	for _ in 1 2; do
		manual 'kubernetes: grow'
		prints '5 of 5 voters' at conch-0 voters
		manual 'kubernetes: shrink'
		await_peers 3
		prints '3 of 3 voters' at conch-0 voters
	done
	expect_held
	prints before at conch-1 note get kept
	run_job <"$1/job.yaml"
}

with_certificates() {
	use_namespace tls
	step "a released cluster with certificates"
	manual 'kubernetes: secrets'
	kubectl kustomize "$release/packaging/kubernetes-tls" | released | kubectl apply -f -
	await_released
	start_long_job <packaging/kubernetes-tls/job.yaml # The manual says to upgrade the jobs first.
	step "upgrading"
	manual 'kubernetes: tls'
	expect_upgraded packaging/kubernetes-tls
	manual 'kubernetes: certificates'
	change_voters packaging/kubernetes-tls
}

without_certificates() {
	use_namespace plain
	step "a released cluster without certificates, and with the small volumes of earlier releases"
	released <"$release/packaging/kubernetes/conch.yaml" | sed 's/storage: .*/storage: 64Mi/' | kubectl apply -f -
	await_released
	start_long_job < <(released <"$release/packaging/kubernetes/job.yaml")
	step "applying the wrong manifests does no harm"
	if kubectl apply -k packaging/kubernetes-invitation; then fail "the StatefulSet was converted"; fi
	step "upgrading"
	manual 'kubernetes: volumes'
	manual 'kubernetes: plain'
	expect_upgraded packaging/kubernetes
	change_voters packaging/kubernetes
}

start_node "$1"
# Both mostly wait, so they run at the same time.
(with_certificates) >tls.log 2>&1 &
tls=$!
(without_certificates) >plain.log 2>&1 &
status=0
wait $! || status=1
wait $tls || status=1
cat tls.log plain.log
exit $status
