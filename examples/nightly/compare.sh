#!/bin/sh
# Three machines have the same line in their crontab, for a job that takes no time. Their
# clocks differ a little, so one comes after the other. How often does the job run?
#
#	go install ./cmd/conch && sh examples/nightly/compare.sh
#
# It needs conch and flock in PATH; PostgreSQL is left out if it is not installed.
set -eu
dir=$(mktemp -d)
trap 'stop; rm -rf "$dir"' EXIT
trap 'exit 1' INT TERM
chmod 755 "$dir"
peer= postgres=

stop() {
	[ -z "$peer" ] || kill "$peer"
	[ -z "$postgres" ] || as_postgres "$postgres/pg_ctl" stop -D "$dir/db/data" -m immediate >/dev/null
}

# three WHAT COMMAND...: three machines run the command, which runs $job.
three() {
	what=$1
	shift
	: >"$dir/ran"
	for machine in 1 2 3; do "$@" || true; done
	printf '%-26s %d\n' "$what" "$(wc -l <"$dir/ran")"
}
printf '#!/bin/sh\necho done >>%s/ran\n' "$dir" >"$dir/job"
chmod 755 "$dir/job"
job=$dir/job

echo 'How often the job ran:'
three 'flock' flock "$dir/lock" "$job"
three 'flock --nonblock' flock --nonblock "$dir/lock" "$job"

# PostgreSQL refuses to run as root.
as_postgres() { if [ "$(id -u)" = 0 ]; then (cd / && runuser -u postgres -- "$@"); else "$@"; fi; }
for postgres in /usr/lib/postgresql/*/bin ''; do [ ! -x "$postgres/initdb" ] || break; done
if [ -n "$postgres" ]; then
	mkdir "$dir/db"
	[ "$(id -u)" != 0 ] || chown postgres "$dir/db"
	as_postgres "$postgres/initdb" -D "$dir/db/data" -A trust -U conch >/dev/null
	as_postgres "$postgres/pg_ctl" start -w -D "$dir/db/data" -l "$dir/db/log" -o "-k $dir/db -c listen_addresses=" >/dev/null
	locked() { # runs the job if the lock is free; the lock ends with the session
		printf '%s\n' 'SELECT pg_try_advisory_lock(17) AS free \gset' '\if :free' "\\! $job" '\endif' |
			psql -qX -h "$dir/db" -U conch postgres
	}
	three 'PostgreSQL advisory lock' locked
else
	echo 'PostgreSQL is not installed: apt-get install postgresql'
fi

if ! conch status >"$dir/status" 2>&1; then
	CONCH_ADDR=unix:$dir/conch.sock
	export CONCH_ADDR
	conch peer --name a --peer a=127.0.0.1:7499 --dir "$dir" >"$dir/status" &
	peer=$!
	until conch status >"$dir/status" 2>&1; do sleep 0.1; done
fi
noon=$(printf '%02d:00' $((($(date -u +%H | sed 's/^0//') + 12) % 24))) # no period ends now
three 'conch lock --every 24h' conch lock "nightly-$$" --every 24h --at "$noon" -- "$job"
