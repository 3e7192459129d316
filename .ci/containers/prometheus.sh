# A live Prometheus scrapes an encrypted cluster as docs/reference/metrics.md says. After each fault, exactly the
# right alerts have to fire, and they have to clear after the repair. The rules' minutes become seconds.
source "$root/.ci/containers/lib.sh"
declare -A pid

# start PEER... starts peers. Each has a loopback address of its own.
start() {
	local peer
	for peer; do
		conch peer --invitation-file invitation --name "$peer" --listen "$peer.example.org:7400" --admin "$peer.example.org:7430" \
			--dir "$peer" </dev/null >>"$peer.log" 2>&1 &
		pid[$peer]=$!
	done
}

stop() {
	local peer
	for peer; do
		kill "${pid[$peer]}"
		wait "${pid[$peer]}"
	done
}

firing() { ask 'ALERTS{alertstate="firing"}' | jq -r '[.[].metric.alertname] | unique | "firing: " + join(" ")'; }

# expect ALERT... waits until exactly these alerts fire. They are in alphabetical order.
expect() {
	soon prints "^firing: $*\$" firing
	step "firing: ${*:-nothing}"
}

start_prometheus() {
	sed -E 's/(for: [0-9]+)m/\1s/; s/\[10m\]/[20s]/g; s/< 600/< 20/' "$root/packaging/monitoring/alerts.yaml" >alerts.yaml
	manual 'prometheus: credential'
	{ echo 'global: {scrape_interval: 1s, evaluation_interval: 1s}'; block 'prometheus: scrape'; } >prometheus.yaml
	run_prometheus
	soon answers 3 'sum(conch_ready)'
}

# lose_hold pauses a client until another one has had its lock. It reports the loss when it continues.
lose_hold() {
	conch lock paused -- sh -c 'touch inside; sleep 600' &
	soon test -e inside
	kill -STOP $!
	conch lock paused --wait 1m -- true
	kill -CONT $!
	wait $! || [ $? = 74 ]
	expect ConchHoldLost
}

# check_dashboard wants data for every query of the dashboard.
check_dashboard() {
	local query
	jq -r '.panels[].targets[].expr' "$root/packaging/monitoring/dashboard.json" | sed 's/\$job/conch/g; s/\$__rate_interval/10m/g' >queries
	while read -r query; do prints '"value":' ask "$query" >/dev/null; done <queries
	step "all $(wc -l <queries) queries of the dashboard have data"
}

trap '[ $? = 0 ] || tail -n 20 ./*.log' EXIT
printf '127.0.0.%s.example.org\n' '11 a' '12 b' '13 c' >>/etc/hosts
mkdir c
mount -t tmpfs -o size=64M none c
conch invite --new-cluster {a,b,c}.example.org >invitation
start a b c
export CONCH_ADDR=unix:$PWD/a/conch.sock
soon prints 'survives 1 failure' conch status
start_prometheus
expect

step "the voters stop, one after the other"
stop c
expect ConchNoFailureTolerance ConchVoterAbsent
stop b
expect ConchNoMajority ConchVoterAbsent
stop a
expect ConchClusterDown
start a b c
soon answers 3 'sum(conch_ready)'
expect

step "a disk fills up, one job fails, and another one is no longer started"
head -c 40M /dev/zero >c/filler
conch lock failing --once today -- false || true
conch lock late --every 5s -- true
expect ConchDiskNearlyFull ConchJobFailing ConchJobOverdue
check_dashboard
rm c/filler
conch lock failing --once today --rerun -- true
conch jobs forget late --reason 'it is no longer wanted'
expect

step "a holder is paused"
lose_hold
expect
