# cron-unit.sh DEBIAN PACKAGE installs the package in a container that boots systemd, from the tree DEBIAN.
# While conch-cron@app runs jobs there, the package is upgraded, the unit restarted and the machine
# rebooted. The container is the voter a. The voters b and c are plain processes beside it.
source "$root/.ci/containers/lib.sh"

unset "${!CONCH_@}" XDG_RUNTIME_DIR
export CONCH_ADDR=unix:/run/b/conch.sock
hostname b
umount --lazy /sys/fs/cgroup
mount -t cgroup2 none /sys/fs/cgroup
mkdir /run/{a,upper,work}
mount -t overlay -o "lowerdir=$1,upperdir=/run/upper,workdir=/run/work" none /run/a
echo a >/run/a/etc/hostname
rm -rf /run/a/etc/systemd/system/timers.target.wants
shared=/run/shared crontab=/run/a/etc/conch/cron/app
mkdir -m 777 $shared
install -m 666 /dev/null $shared/events
trap '[ $? = 0 ] || { tail -n 20 ./*.log $shared/events; journalctl --root /run/a -n 60 -u conch-cron@app; conch jobs; }' EXIT

cp "$2" $shared/first.deb
dpkg-deb --raw-extract "$2" package
sed -i 's/^Version: .*/&+1/' package/DEBIAN/control
dpkg-deb -Znone --build package $shared/conch_VERSION_amd64.deb >/dev/null
PATH=$PWD/package/usr/bin:$PATH

# On a, the job runs until a file with its name exists. Like many pipelines, it exits with 0 when it is cut short.
install /dev/stdin $shared/job <<'END'
#!/bin/sh
note() { echo "$*" >>/run/shared/events; }
trap 'note "$1 is terminated"; exit 0' TERM
note "$1 begins on $(hostname) as $(id -un) in $PWD"
until [ "$(hostname)" = b ] || [ -e "/run/shared/$1" ]; do echo working >/dev/stderr || exit; sleep 1; done
note "$1 ends on $(hostname)"
END

on_a() {
	local init
	init=$(pgrep -P "$machine" -x systemd) && nsenter --all --target "$init" env -i -C $shared PATH=/usr/bin:/usr/sbin "$@" </dev/null
}

boot() {
	(
		group=/sys/fs/cgroup/boot-$BASHPID
		mkdir $group
		echo $BASHPID >$group/cgroup.procs
		SYSTEMD_NSPAWN_UNIFIED_HIERARCHY=1 exec systemd-nspawn --quiet --boot --directory /run/a --bind $shared \
			--register=no --keep-unit --link-journal=no --resolv-conf=off --console=read-only
	) </dev/null 2>&1 > >(cat >>console.log) &
	machine=$!
	soon on_a systemctl is-active multi-user.target
}

is_off() { ! kill -0 "$machine"; }
unit() { on_a systemctl show --value -p "$1" conch-cron@app; }
happened() { [ "$(grep -c "$2" $shared/events)" = "$1" ] || fail "want $1 times: $2"; }
has_state() { prints "\"state\": *\"$2\"" conch jobs "app/$1" --json >/dev/null; }

# next_minute prints a daily schedule for the first minute that is at least 15 seconds away.
next_minute() { date -u -d '75 seconds' +'%-M %-H * * *'; }

# schedule COMMENT... adds a job for each conch comment.
schedule() {
	local comment at
	at=$(next_minute)
	for comment; do printf '# conch: %s\n%s %s\n' "$comment" "$at" "$shared/job ${comment%% *}"; done >>$crontab
}

step "installing the package"
boot
on_a dpkg --install first.deb
on_a useradd --create-home app
conch init --name b --ttl 10s --advertise 127.0.0.1:7401 --serve 127.0.0.1:7421 --dir /run/b >b.log 2>&1 &
soon conch status
conch invite | conch join --name c --advertise 127.0.0.1:7402 --serve 127.0.0.1:7422 --dir /run/c >c.log 2>&1 &
conch invite >$shared/invitation
on_a conch join --invitation-file invitation --advertise 127.0.0.1:7400
soon prints 'survives 1 failure' on_a conch status

step "a bad file fails the start, and a good one runs as its user"
echo '@reboot true' >$crontab
! on_a systemctl enable --now conch-cron@app || fail "the unit starts with a bad file"
echo CRON_TZ=UTC >$crontab
schedule backup
printf '%s\n' MAILTO=app '# conch: noisy' "$(next_minute) seq 80000; ls /missing | gzip >/dev/null" 'MAILTO=""' >>$crontab
on_a systemctl restart conch-cron@app
soon happened 1 'backup begins on a as app in /home/app'

step "Exim delivers a line's output, and the journal has all of it"
soon grep '^ls: cannot access' /run/a/var/mail/app
grep -v '^[0-9][0-9]*$' /run/a/var/mail/app
prints '^80000$' grep -c '^[0-9][0-9]*$' /run/a/var/mail/app
soon prints '^80000$' on_a sh -c 'journalctl -u conch-cron@app -o cat | grep -c "app/noisy: [0-9]*$"'

step "an upgrade leaves the runner alone, which goes on starting jobs"
runner=$(unit MainPID)
peer=$(on_a systemctl show -p MainPID conch)
on_a NEEDRESTART_MODE=a timeout 5m apt-get install ./conch_VERSION_amd64.deb
prints 'conch-cron@app' on_a needrestart -b -l # It has noticed the old program.
prints "^$peer$" on_a systemctl show -p MainPID conch
on_a bash -exc "$(block 'machine: upgrade')"
touch $shared/quick
schedule quick
soon happened 1 'quick ends on a'
prints "^$runner$" unit MainPID
prints '^active$' unit ActiveState

step "a restart waits for the run"
on_a bash -exc "$(block 'cron unit: restart')"
sleep 25 # longer than the default of --drain
prints '^deactivating$' unit ActiveState
touch $shared/backup
soon prints '^active$' unit ActiveState
happened 1 'backup ends on a'
has_state backup ok

step "a reboot ends the runs, and the standby repeats the one that has attempts left"
schedule 'report --attempts 2' dump
soon has_state dump ok
conch cron app $crontab >standby.log 2>&1 &
soon happened 2 '\(report\|dump\) begins on a'
on_a systemctl reboot || true # The shutdown may end this command, too.
soon is_off
happened 2 'is terminated'
has_state dump failed # Without a recorded result, the job would count as running until its lease ends.
soon happened 1 'report ends on b'
soon has_state report ok

step "after the boot, the unit can take over, and repeats nothing"
boot
soon prints 'app@a' conch why app/crontab
conch ask app/crontab
schedule last
soon happened 1 'last begins on a'
happened 6 begins

step "a drop-in gives a crontab another user"
block 'cron unit: user' | install -D -m 644 /dev/stdin /run/a/etc/systemd/system/conch-cron@backups.service.d/override.conf
printf '%s\n' CRON_TZ=UTC "$(next_minute) root $shared/job orphan" >/run/a/etc/conch/cron/backups
on_a systemctl daemon-reload
on_a systemctl start conch-cron@backups
soon happened 1 'orphan begins on a as root'

step "a killed runner leaves no job behind, and is replaced"
on_a systemctl kill --kill-who=main -s KILL conch-cron@backups
soon prints '^1$' on_a systemctl show --value -p NRestarts conch-cron@backups
! pgrep -f '^/bin/sh /run/shared/job orphan' || fail "the job still runs"

step "a purge waits until the run is ended by hand, and keeps the crontab"
on_a dpkg --purge conch >purge.log &
soon prints '^deactivating$' unit ActiveState
grep QUIT purge.log
on_a systemctl is-active conch
on_a bash -exc "$(block 'cron unit: quit' | sed s/shop/app/)"
wait $!
has_state last failed
prints '^inactive$' unit ActiveState
[ -e $crontab ] || fail "the crontab is gone"

step "a purge also works without a runner"
on_a dpkg --install first.deb
on_a dpkg --purge conch
step "done"
