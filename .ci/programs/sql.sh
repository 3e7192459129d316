# With the manual's setting, a statement ends with its job, also behind PgBouncer.
# Packages: pgbouncer postgresql util-linux

servers=(/usr/lib/postgresql/*/bin)
export PATH=${servers[-1]}:$PATH PGHOST=127.0.0.1 PGUSER=job PGDATABASE=postgres
nobody='setpriv --reuid nobody --regid nogroup --clear-groups'
install -d -o nobody data
$nobody initdb -D data -U job -A trust --no-sync >/dev/null
$nobody postgres -D data -k '' >postgres.log 2>&1 &
soon psql -c 'create table invoices(job text)'
echo '"job" ""' >users
printf '%s\n' '[databases]' '* = host=127.0.0.1' '[pgbouncer]' listen_addr=127.0.0.1 unix_socket_dir= \
	auth_type=trust auth_file=users admin_users=job pool_mode=transaction >pgbouncer.ini
$nobody pgbouncer pgbouncer.ini >pgbouncer.log 2>&1 &
soon psql -p 6432 -c 'select 1'

statements() { [ "$(psql -Atc "select count(*) from pg_stat_activity where state = 'active' and query like 'insert%'")" = "$1" ]; }

# interrupt JOB PORT ROWS stops a job during its statement, and wants so many rows to be committed.
interrupt() {
	conch lock "$1" --once today -- psql -p "$2" -qc "insert into invoices select '$1' from pg_sleep(10)" &
	soon statements 1
	kill $!
	soon statements 0
	rows=$(psql -Atc "select count(*) from invoices where job = '$1'")
	echo "$1: $rows rows"
	[ "$rows" = "$3" ] || fail "want $3"
}

interrupt without-setting 6432 1
soon psql -p 6432 -c 'select 1' # This leaves a connection without the setting in the pool.
block 'sql role' | psql -q
psql -q -p 6432 pgbouncer -c RECONNECT
interrupt direct 5432 0
interrupt pooled 6432 0
