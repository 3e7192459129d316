# The manual's recipes work on three machines, each of which is a network namespace.
# Packages: curl iputils-arping nginx-light util-linux

mount -t tmpfs none /run
ip link add lan up type bridge
ip address add 10.0.0.254/24 dev lan

# on MACHINE COMMAND... replaces the current subshell with a command on a machine.
on() { MACHINE=$1 CONCH_ADDR=unix:$HOME/$1/conch.sock exec nsenter --net="/run/netns/$1" "${@:2}"; }

host=0
for machine in web1 web2 small; do
	address=10.0.0.$((++host))
	ip netns add $machine
	ip link add $machine up master lan type veth peer name eth0 netns $machine
	printf '%s\n' 'link set lo up' 'link set eth0 up' "address add $address/24 dev eth0" | ip -n $machine -batch -
	setup=(init)
	if [ $machine != web1 ]; then
		(on web1 conch invite) >$machine.invitation
		setup=(join --invitation-file $machine.invitation)
	fi
	on $machine conch "${setup[@]}" --name $machine --dir "$PWD/$machine" --advertise $address >$machine.log 2>&1 &
	(on $machine conch lock ready --wait 1m -- true)
done

echo 'a floating address is never on two machines, even after kill -9'
block 'floating address' >address.sh
has_address() { [ -n "$(ip -n "$1" address show to 10.0.0.100)" ]; }
on web1 conch lead address -- sh address.sh &
first=$!
soon has_address web1
on web2 conch lead address -- sh address.sh &
second=$!
for _ in {1..30}; do
	has_address web1 || fail 'the address has expired at the leader'
	sleep 0.2
done
kill -9 $first
soon has_address web2
! has_address web1 || fail 'both machines have the address after a crash'
on web1 conch lead address -- sh address.sh &
first=$!
arping -q -f -w 10 -I lan 10.0.0.100
kill $second
soon has_address web1
! has_address web2 || fail 'both machines have the address after a stop'
kill $first

echo 'the script of the floating address fails when its link has no carrier'
code=0
unshare -n sh -c 'ip link add eth0 up type veth peer name other || exit 2; timeout 30 sh address.sh' || code=$?
[ $code = 1 ] || fail "the script has ended with $code"

echo 'a web server whose worker is frozen loses the lead'
printf '%s\n' '#!/bin/sh' 'exec nginx -p . -e errors -c nginx.conf' >app
echo 'pid pid; daemon off; events {} http { access_log access; server { listen 8080; return 200; } }' >nginx.conf
chmod +x app
lead=$(block 'health check')
on web1 sh -c "exec $lead" &
soon test -s access
on web2 sh -c "exec $lead" &
master=$(<pid)
kill -STOP $(<"/proc/$master/task/$master/children")
soon curl -fsS 10.0.0.2:8080
[ ! -e "/proc/$master" ] || fail 'the frozen server is still there'

# night JOB MACHINE [SLEEP] runs the manual's crontab line, optionally with another sleep. The job notes
# its machine in a file with the job's name.
night() {
	local line
	line=$(block 'spread jobs' | sed "s,^0 3 \* \* \*,,; s,lock report,lock $1,; s,/usr/local/bin/report.sh,printenv MACHINE >>$1,")
	[ $# = 2 ] || line="sleep $3; ${line#*;}"
	(on "$2" sh -c "$line" 2>>cron.log)
}

echo 'a random sleep spreads the jobs, and a fixed one prefers a machine, although web1 starts first'
starts=()
for start in web1:20 web2:0; do
	for job in spread{1..24}; do
		night $job ${start%:*} &
		starts+=($!)
	done
	night preferred ${start/:/ } &
	starts+=($!)
	sleep 1
done
for start in "${starts[@]}"; do wait "$start"; done
sort spread* | uniq -c
[ "$(cat spread* | wc -l) $(sort -u spread* | xargs)" = '24 web1 web2' ] || fail 'want each job once, and some on each machine'
[ "$(<preferred)" = web2 ] || fail "the job has run on $(<preferred)"

echo 'with a third peer that runs no jobs, either machine can fail'
for pair in web1:web2 web2:web1; do
	down=${pair%:*} up=${pair#*:}
	ip link set $down down
	night without-$down $up 0
	[ "$(<without-$down)" = $up ] || fail "$up has not run the job"
	ip link set $down up
done
