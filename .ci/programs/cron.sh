# One crontab under Debian's cron and under conch cron. The jobs must see the same, and the same must be
# mailed, except where the manual's table "Differences from cron" says otherwise.
# Packages: procps tzdata util-linux

# Each row has a pattern for the names of facts, the row of the manual that allows them to differ, and
# patterns for what they are under cron and under conch cron. A row that no fact needs fails the check.
allowed='
directory            ; environment             ; ^/run/shop$          ; ^/run/shop/app$
other-variables      ; environment             ; ^HOME LOGNAME PATH PWD SHELL$ ; CONCH_TOKEN HOME INHERITED LANG LOGNAME
path                 ; environment             ; ^/usr/bin:/bin$      ; ^/usr/local/bin:/usr/bin:/bin$
finds-conch          ; environment             ; ^no$                 ; ^yes$
spaces               ; spaces at the end of a quoted value ; ^< a>$               ; ^< a >$
local-time           ; time zone               ; ^ran$                ; ^absent$
utc                  ; time zone               ; ^absent$             ; ^ran$
slow                 ; a slow run              ; ^overlaps$           ; ^alone$
background           ; background processes    ; ^overlaps$           ; ^alone$
mail.late*.body      ; background processes    ; ^absent$             ; ^late.$
mail.late*headers    ; background processes    ; ^absent$             ; .
mail.unset.*         ; output without `MAILTO` ; .                    ; ^absent$
mail.*.own-headers   ; a mail                  ; ^X-Cron-Env$         ; ^Auto-Submitted X-Conch-Job$
mail.no-newline.body ; a mail                  ; ^half$               ; ^half.$
mail.crlf.body       ; a mail                  ; ^line.M.$            ; ^line.$
mail.long-line.body  ; a mail                  ; ^1 lines, 3001 bytes ; ^4 lines, 3004 bytes
mail.large.body      ; a mail                  ; ^600000 lines        ; ^[12]..... lines.* 599999 600000$
'

# hide_machine gives this namespace its own accounts, time zone, crontabs and sendmail.
hide_machine() {
	local dir
	mount -t tmpfs -o mode=755 none /run
	for dir in /etc /usr/sbin; do
		mkdir -p /run/overlay$dir/{upper,work}
		mount -t overlay -o "lowerdir=$dir,upperdir=/run/overlay$dir/upper,workdir=/run/overlay$dir/work" none $dir
	done
	mount -t tmpfs -o mode=755 none /var/spool
	mount -t tmpfs -o mode=755 none /usr/local/bin
	rm -rf /etc/{crontab,cron.d,environment,default/locale,timezone,pam.d/cron} /usr/sbin/sendmail
	ln -sf /usr/share/zoneinfo/Asia/Tokyo /etc/localtime
	mkdir -p /run/{shop,conch} /var/spool/cron/crontabs
	useradd --no-log-init --home-dir /run/shop shop
	install "$(command -v conch)" /run/conch

	install /dev/stdin /usr/sbin/sendmail <<-'END'
		#!/bin/sh
		cat >"$(mktemp /run/shop/mails/XXXXXX)"
	END

	# meet NAME notes whether an earlier process of its line is still there, and stays until the check ends.
	install /dev/stdin /usr/local/bin/meet <<-'END'
		#!/bin/sh
		if mkdir "/run/shop/$1" 2>/dev/null; then echo alone; else echo overlaps; fi >"/run/shop/facts/$1"
		exec sleep 600
	END

	# lonely counts the processes, other than shells, that a script would take for its twin.
	install /dev/stdin /usr/local/bin/lonely <<-'END'
		#!/bin/sh
		pgrep -fa '[l]onely' | grep -vc ' /bin/sh '
	END
}

# write_crontab TIME prints the crontab. The lines that run once do so in the minute of that time.
write_crontab() {
	local at
	at="$(date -d "@$1" +%-M) * * * *"
	see() { printf '%s %s >~/facts/%s\n' "$at" "$2" "$1"; }
	mail() { printf '%s %s # %s\n' "$at" "$2" "$1"; }

	printf '%s\n' CRON_TZ=UTC 'X_PLAIN=a b' 'X_QUOTED = " a"' 'SPACES=" a "' "X_EMPTY=''" 'X_DOLLAR=$HOME/x' 'X_HASH=a # b'
	see variables 'env | grep ^X_ | sort'
	see other-variables "env | cut -d= -f1 | grep -Ev '^(X_|CRON_TZ|SPACES)' | sort | xargs"
	see spaces 'echo "<$SPACES>"'
	see user '{ id; echo $HOME $LOGNAME; }'
	see shell 'echo $0 $SHELL'
	see directory pwd
	see path 'echo $PATH'
	see umask umask
	see priority nice
	see input '{ wc -c; tty || true; }'
	see descriptors 'ls /proc/self/fd'
	see signals "grep -E '^Sig(Blk|Ign)' /proc/self/status"
	see escapes "printf '\%s\n' 'a\%b' 'c\\\\d' 'e\\f'"
	see clock 'date +\%Z'
	see twins '{ /usr/local/bin/lonely || true; }'
	mail unset 'echo hello'
	echo "$(date -d "@$1" +'%-M %-H') * * * echo ran >~/facts/local-time"
	echo "$(date -ud "@$1" +'%-M %-H') * * * echo ran >~/facts/utc"

	printf '%s\n' PATH=/usr/bin:/bin:/usr/local/bin HOME=/run/shop MAILTO=ops@example.org
	see own-path 'echo $PATH'
	see finds-conch '{ command -v conch >/dev/null && echo yes || echo no; }'
	echo '* * * * * meet slow'
	echo '* * * * * meet background &'
	printf '%s\n' '# conch: --overlap' '* * * * * meet with-overlap'
	printf '%s\n' '# conch: --command-only' '* * * * * meet with-command-only &'

	mail silent true
	mail silent-failure 'exit 3'
	mail both-streams 'echo out; echo error >&2; echo out again'
	mail failure 'echo error >&2; exit 3'
	mail not-found no-such-program
	mail killed 'echo before; kill -9 $$'
	mail pipeline 'ls /missing | gzip >/dev/null'
	mail like-mail "printf 'Bcc: other@example.org\n\n.\nFrom me\n'"
	mail empty-lines 'echo; echo'
	mail no-newline 'printf half'
	mail bytes "printf 'caf\303\251 \351\t\033[1m\rend\n'"
	mail crlf "printf 'line\r\n'"
	mail long-line 'seq -s "" 1000 1749'
	mail large 'seq 600000'
	mail late '(sleep 5; echo late) &'
	for flag in everywhere overlap command-only; do
		echo "# conch: --$flag"
		mail $flag 'echo hello; exit 3'
		echo "# conch: --$flag"
		mail late-$flag '(sleep 5; echo late) &'
	done
	printf '%s\n' MAILTO=ops@example.org,root MAILFROM=cron@example.org CONTENT_TYPE=text/html CONTENT_TRANSFER_ENCODING=7bit
	mail settings 'echo hello'
	echo 'MAILTO=""'
	mail off 'echo hello'
}

# start NAME COMMAND runs a scheduler with processes of its own, and with the directory NAME as /run/shop.
start() {
	install -d -o shop "$1"{,/app,/facts,/mails}
	local close_inherited='for fd in $(ls /proc/$$/fd); do [ $fd -le 2 ] || exec {fd}>&-; done'
	unshare --pid --fork --kill-child --mount-proc env -i --default-signal PATH=/usr/local/bin:/usr/bin:/bin LANG=C.UTF-8 \
		bash -c "$close_inherited; mount --bind $1 /run/shop && $2 & wait" >"$1.log" 2>&1 &
	disown
}

# read_mails NAME turns the mails of a scheduler into facts. A mail's subject ends with the name of its line.
read_mails() {
	local mail fact own='^(X-[A-Za-z-]*|Auto-Submitted):'
	for mail in "$1"/mails/*; do
		sed '/^$/,$ d' "$mail" >header
		sed '1,/^$/ d' "$mail" >body
		fact=$1/facts/mail.$(sed -n 's/^Subject: .* # //p' header)
		grep -Ev "$own" header | sed 's/, /,/g' | sort >>"$fact.headers"
		grep -Eo "$own" header | tr -d : | sort -u | xargs >>"$fact.own-headers"
		if [ "$(wc -c <body)" -lt 1000 ]; then
			cat -A body
		else
			echo "$(wc -l <body) lines, $(wc -c <body) bytes, which end with" $(tail -c 14 body)
		fi >>"$fact.body"
	done
}

# fact NAME FACT prints what was seen under a scheduler.
fact() { cat "$1/facts/$2" 2>/dev/null || echo absent; }

# allowance FACT prints the number of the row in $allowed that describes a difference.
allowance() {
	local number=0 names row under_cron under_conch
	while IFS=';' read -r names row under_cron under_conch; do
		number=$((number + 1))
		if [[ $1 = $names && $(fact cron "$1") =~ $under_cron && $(fact conch "$1") =~ $under_conch ]]; then
			echo $number
			return
		fi
	done <<<"$allowed"
	return 1
}

# compare prints all differences, and fails unless they are exactly the allowed ones.
compare() {
	local name same=0 status=0 number=0 names row rest table
	for name in $(find {cron,conch}/facts -type f -printf '%f\n' | sort -u); do
		if [ "$(fact cron "$name")" = "$(fact conch "$name")" ]; then
			same=$((same + 1))
		elif ! allowance "$name" >>needed; then
			diff -u --label "$name under cron" --label "$name under conch" <(fact cron "$name") <(fact conch "$name") || status=1
		fi
	done
	echo "$same facts are the same"

	# The first cells of the manual's table, without their links.
	table=$(sed -n '/^#* Differences from cron$/,/^#/ s/^| \([^|]*\) |.*/\1/p' "$root/docs/reference/crontab.md" | sed 's/\[\(.*\)\](.*)/\1/')
	while IFS=';' read -r names row rest; do
		number=$((number + 1))
		echo "$names differs: $row"
		grep -qx $number needed || fail "$names does not differ as expected" || status=1
		grep -qFx "$row" <<<"$table" || fail "the manual's table has no row \"$row\"" || status=1
	done <<<"$allowed"
	return $status
}

allowed=$(sed '/^$/d; s/ *; */;/g' <<<"$allowed")
trap '[ $? = 0 ] || grep -v ": [0-9]*$" cron.log conch.log | tail -n 20' EXIT
unset TZ
hide_machine

first=$(((EPOCHSECONDS + 30) / 60 * 60 + 60))
write_crontab $first >/run/crontab
install -m 600 -o shop /run/crontab /var/spool/cron/crontabs/shop
install /dev/stdin /run/runner <<'END'
#!/bin/sh
cd /run/shop/app
export HOME=/run/shop LOGNAME=shop INHERITED=yes CONCH_ADDR=unix:/run/shop/peer/conch.sock
/run/conch/conch init --local --dir /run/shop/peer &
/run/conch/conch cron shop /run/crontab
END
start cron "$(command -v cron) -f"
start conch 'setpriv --reuid shop --regid shop --init-groups /run/runner'
soon grep 'this machine is active' conch.log
[ $EPOCHSECONDS -lt $first ] || fail "the runner has started too late"

# The second minute shows which lines overlap themselves. Some facts consist in what does not happen then.
sleep $((first + 70 - EPOCHSECONDS))
for name in {cron,conch}/facts/with-{overlap,command-only}; do soon grep overlaps "$name"; done
read_mails cron
read_mails conch
compare
