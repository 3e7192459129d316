# Stops the manual's unit for conch lead while Celery works on a task. A user instance of systemd stops
# a unit as process 1 does, and needs no virtual machine.
source "$root/.ci/containers/lib.sh"

unset "${!CONCH_@}" DBUS_SESSION_BUS_ADDRESS
export XDG_RUNTIME_DIR=/run/user CONCH_ADDR=unix:$PWD/peer/conch.sock
mkdir -p units empty /run/user /run/systemd/system
trap '[ $? = 0 ] || tail -n 30 ./*.log' EXIT
conch init --local --dir "$PWD/peer" >peer.log 2>&1 &

cat >app.py <<'END'
import celery, os
app = celery.Celery("app", broker="memory://")
@app.task
def work(): os.system("echo $$ >begun; until [ -e go ]; do sleep 0.1; done; touch finished")
@celery.signals.worker_ready.connect
def ready(**_): work.delay()
END
cat >scheduler <<END
#!/bin/sh
cd $PWD
exec /usr/bin/python3 -m celery -A app worker -c 1 --without-mingle --without-gossip >>celery.log 2>&1
END
chmod +x scheduler
block 'lead unit' | sed "s,/usr/bin/conch,$(command -v conch),; s,/usr/local/bin,$PWD," >units/scheduler.service
grep -v KillMode units/scheduler.service >units/careless.service
sed "s, -- , --health-interval 1s --health-cmd 'cd $PWD; test ! -e sick \\&\\& touch passed' -- ," units/scheduler.service >units/checked.service
echo '[Unit]' >units/basic.target
SYSTEMD_UNIT_PATH=$PWD/units SYSTEMD_GENERATOR_PATH=$PWD/empty SYSTEMD_ENVIRONMENT_GENERATOR_PATH=$PWD/empty \
	/lib/systemd/systemd --user --unit basic.target --log-target console >systemd.log 2>&1 &
until systemctl --user is-active basic.target >/dev/null 2>&1; do
	kill -0 $! || fail "systemd has ended"
	sleep 0.2
done

# stop_in_task UNIT starts a unit, and begins to stop it during the task.
stop_in_task() {
	rm -f begun go finished
	systemctl --user start "$1"
	soon test -s begun
	systemctl --user stop --no-block "$1"
	sleep 7 # longer than the TTL, and than the default of --kill-after
}

step "the manual's unit finishes its task, and leads until then"
stop_in_task scheduler
prints '=deactivating' systemctl --user show -p ActiveState scheduler
conch leader scheduler
touch go
systemctl --user stop scheduler
[ -e finished ] || fail "the task was ended"
prints '=inactive' systemctl --user show -p ActiveState scheduler
conch lock scheduler --try -- true

step "a service that fails its health checks is replaced, while the unit stays active"
rm begun
systemctl --user start checked
soon test -s begun -a -e passed
main=$(systemctl --user show -p MainPID checked)
rm begun
touch sick
soon test -s begun
rm sick passed
soon test -e passed
prints "$main" systemctl --user show -p MainPID checked
systemctl --user stop checked

step "health checks do not cut a stop short"
rm -f begun go finished passed
systemctl --user start checked
soon test -s begun -a -e passed
systemctl --user stop --no-block checked
touch sick
sleep 7
touch go
systemctl --user stop checked
[ -e finished ] || fail "the task was ended"
prints '=success' systemctl --user show -p Result checked

step "without KillMode=mixed, the task is lost"
stop_in_task careless
! kill -0 "$(cat begun)" 2>/dev/null || fail "the task still runs, so the first step shows nothing"
