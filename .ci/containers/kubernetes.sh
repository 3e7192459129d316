# kubernetes.sh IMAGES follows docs/kubernetes.md. A job has to keep its lock through a lost volume,
# a deleted pod, and a restart that begins while a peer is down.
source "$root/.ci/containers/node.sh"

# holder prints the peer at which the long job holds its lock.
holder() { at conch-1 why nightly-long --json | jq -er 'first(.. | objects | select(has("token") and has("peer"))).peer'; }

# postpone_cronjob moves the daily run half a day away, so that no further run becomes due during the test.
postpone_cronjob() {
	sed "s/\"0 3 /\"0 $(date -u -d '12 hours' +%-H) /" packaging/kubernetes-invitation/cronjob.yaml | kubectl apply -f -
}

# runs_once wants the command of the CronJob not to run again when Kubernetes starts further jobs.
runs_once() {
	kubectl patch cronjob nightly-report --patch '{"spec": {"schedule": "* * * * *"}}'
	soon prints nightly-report- kubectl get pods --field-selector status.phase=Succeeded -o name
	kubectl patch cronjob nightly-report --patch '{"spec": {"suspend": true}}'
	local pod
	for pod in $(kubectl get pods --field-selector status.phase=Succeeded -o name | grep nightly-report-); do
		[ -z "$(kubectl logs "$pod")" ] || fail "$pod has run the command again"
	done
}

# start_prometheus runs the manual's scrape job on the node.
start_prometheus() {
	manual 'kubernetes: prometheus'
	kubectl get secret conch-prometheus -o 'jsonpath={.data.conch\.pem}' | base64 -d >conch.pem
	echo 'global: {scrape_interval: 5s}' >prometheus.yaml
	block 'kubernetes: scrape' | sed -e "s,/etc/conch,$PWD," -e "s,namespaces: .*,namespaces: {names: [locks]}\n        kubeconfig_file: $KUBECONFIG," >>prometheus.yaml
	run_prometheus
}

# from_another_namespace runs the job with a copy of its secret.
from_another_namespace() {
	kubectl create namespace other
	kubectl get secret conch-jobs -o json | jq '.metadata = {name: .metadata.name}' | kubectl create --namespace other -f -
	kubectl create job other --from cronjob/nightly-report --dry-run=client -o json | jq '.metadata = {name: "other"}
		| .spec.template.spec.containers[0].env += [{name: "CONCH_ADDR", value: "conch.locks:7420"}]' | kubectl create --namespace other -f -
	kubectl wait --namespace other --for condition=complete --timeout 5m job/other
}

# revisions prints the revision of the pod template that each peer was made from.
revisions() { kubectl get pods -l app=conch -o 'jsonpath={range .items[*]}{.metadata.labels.controller-revision-hash}{"\n"}{end}'; }

# restart_with_peer_down wants the manual's restart to change nothing while conch-0 is down, and to
# replace all peers once it is back. The node takes no pods meanwhile.
restart_with_peer_down() {
	local generation revision restart
	kubectl cordon sandbox
	kubectl delete pod conch-0
	soon prints '^2$' kubectl get statefulset conch -o 'jsonpath={.status.readyReplicas}'
	generation=$(kubectl get statefulset conch -o 'jsonpath={.metadata.generation}')
	revision=$(kubectl get statefulset conch -o 'jsonpath={.status.updateRevision}')

	manual 'kubernetes: restart' >restart.log 2>&1 &
	restart=$!
	soon grep '^Waiting for' restart.log
	prints "^$generation\$" kubectl get statefulset conch -o 'jsonpath={.metadata.generation}' ||
		fail "the rollout has begun while conch-0 is down"
	soon prints before at conch-1 note get kept # The other two still have their majority.

	kubectl uncordon sandbox
	wait $restart || fail "the restart has failed:"$'\n'"$(cat restart.log)"
	await_peers 3
	[[ $(revisions) != *"$revision"* ]] || fail "a peer was not restarted"
}

start_node "$1"
use_namespace locks
step "starting the peers and the jobs"
manual 'kubernetes: start'
soon soon prints 'survives 1 failure' at conch-0 status
manual 'kubernetes: cronjob'
postpone_cronjob
prints '^inside, with token [0-9]' manual 'kubernetes: run'
start_prometheus
start_long_job <packaging/kubernetes-invitation/cronjob.yaml
from_another_namespace
soon answers 3 'sum(conch_ready{job="conch", instance=~"conch-[012]"})'

step "conch-0, which has founded the cluster, loses its volume; the job is at $(holder)"
at conch-0 note set kept before
volume=$(kubectl get pvc state-conch-0 -o 'jsonpath={.spec.volumeName}')
manual 'kubernetes: volume'
await_peers 3
[ "$(kubectl get pvc state-conch-0 -o 'jsonpath={.spec.volumeName}')" != "$volume" ] || fail "conch-0 still has its volume"
soon prints 'survives 1 failure' at conch-0 status
prints before at conch-0 note get kept
expect_held

step "deleting the job's peer, $(holder)"
kubectl delete pod "$(holder)"
runs_once
await_peers 3
expect_held

step "a restart while conch-0 is down"
restart_with_peer_down
expect_held
soon answers 3 'sum(conch_ready{job="conch"})'
expect_no_restarts

step "adding and removing a spare"
manual 'kubernetes: add'
prints conch-3 at conch-0 peers
manual 'kubernetes: remove'
await_peers 3
expect_held

step "the job ends with its command, whatever kubectl exec has left behind"
kubectl exec job/long -- sh -c 'sleep 1000 >/dev/null 2>&1 &'
kubectl exec job/long -- sh -c 'kill "$(ps -o pid,args | awk "/ sleep 3600\$/ && !/conch/ { print \$1 }")"'
soon prints '^143$' kubectl get pods -l job-name=long -o 'jsonpath={..state.terminated.exitCode}'
step "done"
