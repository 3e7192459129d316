# A command that works alone works the same under conch lock and conch lead.
# Packages: curl gnupg gunicorn nginx-light openssh-client python3-celery util-linux

# start COMMAND... starts a command in the current $way, and sets $pid.
start() {
	case $way in
	lock) set -- conch lock "$name" --once key --max-time 2m --kill-after 1m -- "$@" ;;
	command-only) set -- conch lock "$name" --once key --command-only -- "$@" ;;
	lead) set -- conch lead "$name" --kill-after 1m -- "$@" ;;
	esac
	"$@" >>log 2>&1 &
	pid=$!
}

# finish waits for that command, and prints its exit code.
finish() {
	local code=0
	soon gone $pid
	wait $pid || code=$?
	echo "exit $code"
}

gone() { ! kill -0 "$1"; }

get() { curl -fsS -m 60 --unix-socket sock http://localhost/; }

# The task of the services runs until the file "go" exists.
task='touch begun; until [ -e go ]; do sleep 0.1; done; touch finished'

# interrupt SIGNAL sends a signal during the task, and gives it the time to do harm.
interrupt() {
	soon test -e begun
	kill "-$1" $pid
	sleep 2
	touch go
}

case_gpg() {
	start gpg -q --batch --passphrase '' --quick-generate-key example ed25519
	finish
	gpg-connect-agent --no-autostart nop /bye
}

case_ssh-agent() {
	ssh-keygen -q -t ed25519 -N '' -C example -f key
	export SSH_AUTH_SOCK=$PWD/sock
	start sh -c 'ssh-agent -a "$SSH_AUTH_SOCK" && ssh-add key; exit 3'
	finish
	ssh-add -l | grep -o example
}

case_su() {
	start su - nobody -s /bin/sh -c "id -un >$PWD/user; exit 3"
	finish
	cat user
}

case_su-killed() {
	start su - nobody -s /bin/sh -c "cd $PWD; echo \$\$ >worker; $task"
	soon test -e begun
	sleep 2 # The keeper looks twice a second.
	kill -KILL $pid
	conch lock "$name" --wait 1m -- sh -c 'kill -0 $(cat worker) && echo runs || echo ended'
}

configure_nginx() {
	echo "pid pid; user root; events {} http { access_log off; $(printf '%s_temp_path tmp; ' client_body proxy fastcgi uwsgi scgi)
		server { listen unix:$PWD/sock; return 200 served; } }" >conf
	nginx=(nginx -p "$PWD" -e errors -c conf)
}

case_nginx-deployed() {
	configure_nginx
	start "${nginx[@]}"
	finish
	get
}

case_nginx-stopped() {
	configure_nginx
	start "${nginx[@]}" -g 'daemon off;'
	soon get
	kill $pid
	finish
	get || echo closed
}

# The daemon has its own session, and overwrites its environment.
case_nginx-killed() {
	configure_nginx
	start "${nginx[@]}"
	soon get
	sleep 2
	kill -KILL $pid
	conch lock "$name" --wait 1m -- true
	get || echo closed
}

# case_gunicorn SIGNAL
case_gunicorn() {
	cat >app.py <<-END
		import os
		def app(env, reply):
		    reply("500 Failed" if os.system("$task") else "200 OK", [])
		    return [b"served "]
	END
	start gunicorn -b unix:sock app:app
	soon test -S sock
	get &
	interrupt "$1"
	wait $!
	[ "$1" = TERM ] || kill $pid
	finish
}

case_celery() {
	cat >app.py <<-END
		import celery, os
		app = celery.Celery("app", broker="memory://")
		@app.task
		def work(): os.system("$task")
		@celery.signals.worker_ready.connect
		def ready(**_): work.delay()
	END
	start python3 -m celery -A app worker -c 1 --without-mingle --without-gossip
	interrupt TERM
	finish
	ls finished
}

# compare "WAY..." RESULT CASE ARG... wants the same result from a case in each of the ways.
compare() {
	local way name got
	for way in $1; do
		name=$3${4:-}-$way
		mkdir -m 777 "$name"
		(cd "$name"; HOME=$PWD "case_$3" "${@:4}" >result 2>>log) &
		wait $! || echo failed >>"$name/result"
		got=$(xargs <"$name/result")
		echo "${*:3}, $way: $got"
		[ "$got" = "$2" ] || { cat "$name/log"; wrong+=" $name"; }
	done
}

wrong=
compare 'alone lock' 'exit 0 OK' gpg
compare 'alone lock' 'exit 3 example' ssh-agent
compare 'alone lock' 'exit 3 nobody' su
compare 'alone command-only' 'exit 0 served' nginx-deployed
compare 'alone lock lead' 'exit 0 closed' nginx-stopped
compare 'alone lock lead' 'served exit 0' gunicorn TERM
compare 'alone lock lead' 'served exit 0' gunicorn USR1
compare 'alone lock lead' 'exit 0 finished' celery
# Here Conch has to differ: nothing may go on beside the next holder.
compare 'lock lead' ended su-killed
compare 'lock lead' closed nginx-killed
[ -z "$wrong" ] || fail "wrong results:$wrong"
