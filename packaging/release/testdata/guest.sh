# What an operator does on a new machine. TestMachine runs this as a service in a virtual machine,
# with the commands of the manual in /manual. It adds users and reboots: run it nowhere else.
[ "$0" = /guest.sh ] && [ -d /manual ] || exit 64
exec >/dev/ttyS1 2>&1
export HOME=/root DEBIAN_FRONTEND=noninteractive
cd /root
failed=0

# exits CODE COMMAND wants a command line to end with a code.
exits() {
	echo "[$SECONDS s] \$ $2"
	timeout 180 bash -e -o pipefail -c "$2" </dev/null >/tmp/out 2>&1
	local code=$?
	cat /tmp/out
	[ $code = "$1" ] || { echo "FAILED: exit code $code, want $1"; failed=$((failed + 1)); }
}
ok() { exits 0 "$1"; }
# said TEXT wants the output of the last command to have a text.
said() { grep -qF -- "$1" /tmp/out || { echo "FAILED: it does not say: $1"; failed=$((failed + 1)); }; }
soon() { ok "until $1; do sleep 1; done 2>/dev/null"; }
# manual NAME runs a block of the manual.
manual() { ok "$(cat "/manual/$1" || echo false)"; }
# as USER COMMAND... runs a command with the groups of a user, and without a login session.
as() { setpriv --reuid "$1" --regid "$(id -g "$1")" --init-groups "${@:2}"; }
export -f as
ready() { soon 'conch status >/dev/null'; }
# other NAME FILE [ANYTHING] starts a peer that stands for another machine; with a third argument, with TLS.
other() { ok "systemd-run --quiet --unit peer-$1 -p Type=notify conch peer --config /root/$2 --name $1 --dir /root/$1 ${3:+--tls-cert /root/$1.pem}"; }
others() { other b others.toml "$@"; other c others.toml "$@"; }
# change WORDS runs conch voters with words that the manual has, too.
change() { ok "grep -qF '\`conch voters $1\`' /manual/voters; conch voters $1"; }
# cron_job USER LOCK [EDIT] has cron start the manual's conch lock line twice, and wants one run. EDIT is for sed.
cron_job() {
	ok "sed 's/^0 3 /* * /; s/lock report/lock $2/; s,\$, >>/tmp/cron 2>\&1; echo exit \$? >>/tmp/cron,; $3' /manual/line | crontab -u $1 -; crontab -u $1 -l"
	soon '[ "$(grep -c ^exit /tmp/cron)" -ge 2 ]'
	ok "crontab -u $1 -r"
	ok 'cat /tmp/cron; [ "$(grep ^exit /tmp/cron | uniq)" = "exit 0" ]'
	ok "cat /tmp/report; [ \"\$(cat /tmp/report)\" = '$1 ran $2' ]"
	rm -f /tmp/cron /tmp/report
}

# The names in the manual's list of peers lead to this machine, the editor writes that list, and apt asks nothing.
printf '127.0.0.1 localhost\n127.0.0.11 a.example.org\n127.0.0.12 b.example.org\n127.0.0.13 c.example.org\n' >/etc/hosts
printf '127.0.0.14 d.example.org\n127.0.0.15 e.example.org\n127.0.0.22 b2.example.org\n' >>/etc/hosts
printf '#!/bin/sh\ncat /manual/list >>"$1"\n' | install /dev/stdin /usr/local/bin/editor
echo 'APT::Get::Assume-Yes "true"; Dpkg::Use-Pty "false";' >/etc/apt/apt.conf.d/yes
printf '#!/bin/sh\necho "$LOGNAME ran $CONCH_LOCK" >>/tmp/report\n' | install /dev/stdin /usr/local/bin/report.sh
useradd -m anna
useradd -m bob
# Carol and her group come from a module of the name service, as with LDAP.
sed -i -E 's/^(passwd|group):.*/& extrausers/' /etc/nsswitch.conf
echo 'carol:x:7001:7001::/:/bin/sh' >/var/lib/extrausers/passwd
printf 'carol:x:7001:\nops:x:7002:carol\n' >/var/lib/extrausers/group

echo '=== The tutorial'
echo web1 >/proc/sys/kernel/hostname
printf '#!/bin/sh\nexec "$@"\n' | install /dev/stdin /usr/local/bin/sudo
useradd -m dora
mkdir first && cp conch_1.2.3_amd64.deb first && cd first # The tutorial's reader has only one package.
USER=dora manual package
cd ..
exits 1 'systemctl start conch'
ok 'sleep 3; journalctl -u conch -o cat | tail; [ "$(systemctl show conch -P NRestarts)" = 0 ] && [ -z "$(ls -A /var/lib/conch)" ]'
said 'run conch init or conch join'
exits 64 'conch join conch-invite-cutshort'
printf '[[rule]]\nwho = "user:root"\nlocks = "*"\nmay = "take"\n' >/tmp/rules.toml
exits 64 'conch init --rules /tmp/rules.toml'
said 'systemd hides /tmp'
ok 'script -qec "$(cat /manual/init)" /dev/null | tee init.txt'
said 'web1 has started a new cluster'
ok 'systemctl is-enabled conch; systemctl is-active conch; systemctl reload conch; conch config check /etc/conch/conch.toml; cat /etc/conch/conch.toml'
exits 1 'find /var/lib/conch ! -user conch | grep .'
exits 1 'conch init'
said 'nothing was changed'
# Bob's peers stand for the other machines.
grep -o 'conch-invite-[[:graph:]]*' init.txt >invitation
for name in web2 web3; do
	ok "systemd-run --quiet --unit $name --uid bob -p Type=notify -p TimeoutStartSec=2min -p StandardInput=file:$PWD/invitation conch join --name $name --dir /home/bob/$name"
done
healthy() { soon "as dora conch status | grep '3 voters, encrypted, survives 1 failure'"; }
healthy
exits 1 'journalctl | grep conch-invite-'
exits 77 'as dora conch invite'
not_local() {
	exits 1 'HOME=/home/dora as dora timeout 20 conch init --local'
	said 'makes this machine a member'
}
not_local
# The stand-in for sudo gives no rights, so root runs the blocks that have it.
as_dora() { exits "${2:-0}" "USER=dora HOME=/home/dora as dora bash -e /manual/$1"; }
as_dora script
USER=dora manual crontab
USER=dora manual runner
soon 'conch jobs dora/report | grep ^dora/report'
as_dora jobs
as_dora job 1
said 'cannot touch'
as_dora runs
said 'exit code 1'
ok 'HOME=/home/dora as dora conch alerts --for 0s -c cat'
said 'NEW: dora/report failed on web1'
as_dora repair
as_dora job
said 'made on web1'
USER=dora manual edit
soon 'conch jobs dora/report | grep -F "0 4 * * *"'
ok "sed -i 's/^0 4 /* * /' /etc/conch/cron/dora"
soon 'journalctl -u conch-cron@dora | grep "made on web1"'
as_dora pause
ok 'systemctl disable --now conch-cron@dora; rm /etc/conch/cron/dora'
cron_job dora nightly-report
web2='--addr unix:/home/bob/web2/conch.sock'
manual stop
soon "conch status $web2 | grep 'WARNING: voter web1 is down'"
exits 69 'as dora conch status'
said 'start it with sudo systemctl enable --now conch'
not_local
manual start
healthy

echo '=== The service leaves its cluster, and joins again'
ok 'conch leave'
soon '! systemctl is-active conch'
ok 'sleep 3; journalctl -u conch -o cat | tail; [ "$(systemctl show conch -P ActiveState)/$(systemctl show conch -P NRestarts)" = inactive/0 ]'
said 'has left its cluster'
exits 69 'as dora conch lock x -- true'
said 'web1 has left its cluster'
ok "conch invite $web2 >invitation"
exits 1 'conch join --name web2 <invitation'
said 'conch remove'
ok "$(cat /manual/join) --admin 127.0.0.1:7430 <invitation"
said 'web1 has joined the cluster'
healthy
ok 'grep ^admin /etc/conch/conch.toml; journalctl -u conch -o cat | grep 127.0.0.1:7430; conch jobs nightly-report --check'
manual upgrade
healthy
ok 'apt remove conch; [ "$(systemctl is-active conch)" = inactive ]; apt install ./conch_1.2.4_amd64.deb; systemctl is-enabled conch; systemctl start conch'
healthy

echo '=== The service leaves without a majority, and runs a local cluster'
ok 'systemctl stop web2 web3'
exits 1 'conch init --local'
said 'already the member web1'
exits 1 'conch leave --force'
said '--yes'
ok 'conch leave --force --yes'
said 'conch remove web1'
soon '! systemctl is-active conch'
ok 'conch init --local'
ok 'as dora conch lock x --wait 30s -- conch note set kept before; systemctl restart conch; as dora conch note get kept | grep before; as dora conch status'
said "only this machine's programs"
ok 'systemctl stop conch; conch leave --yes'
exits 69 'as dora conch status'
said 'local cluster has ended'
exits 1 'find /var/lib/conch ! -user conch | grep .'
manual purge

echo "=== A peer in an ordinary user's home, and her cron job"
ok 'dpkg-deb -x conch_1.2.3_amd64.deb /opt/c'
ok 'systemd-run --quiet --unit own --uid dora -E XDG_RUNTIME_DIR=/tmp -p Type=notify /opt/c/usr/bin/conch init'
ok "echo '* * * * * /opt/c/usr/bin/conch lock x -- touch /tmp/found' | crontab -u dora -"
soon '[ -e /tmp/found ]'
ok 'crontab -u dora -r; systemctl stop own; rm -r /opt/c'

echo '=== Install, with a list of peers'
manual install
grep -v '^name' /etc/conch/conch.toml >others.toml
others
ready
exits 64 'conch init'
said 'set up by hand'
manual user
ok 'conch lock x -- echo root is inside'
ok 'mkdir -p /run/user/0; XDG_RUNTIME_DIR=/run/user/0 conch lock x -- echo root is inside from a login session'
exits 69 'as bob conch lock x -- true'
said 'gpasswd -a USER conch'

echo '=== TLS'
ok 'conch tls init && conch tls issue a b c; systemctl stop peer-b peer-c'
others tls
manual tls
ready
ok 'conch peers; ! conch peers | grep "not encrypted"'
ok 'conch tls issue a --renew && install -m 644 a.pem /etc/conch/ && install -m 600 a-key.pem /etc/conch/'
exits 1 'systemctl reload conch' # The key belongs to root.
ok 'chown conch /etc/conch/a-key.pem; systemctl reload conch'

echo '=== Rules'
printf '[[rule]]\nwho = "%s"\nlocks = "%s"\nmay = "take"\n' user:root '*' user:anna 'nightly-*' group:ops deploy >rules.toml
manual rules
ready
ok 'gpasswd -a carol conch; conch rules check /etc/conch/rules.toml --who user:carol --lock deploy'
said 'take  yes'
ok 'as anna conch lock nightly-x -- true'
ok 'as carol conch lock deploy -- true'
exits 77 'as anna conch lock deploy -- true'
exits 77 'as carol conch lock nightly-x -- true'
soon 'grep user:carol /var/lib/conch/audit.log'

echo "=== An ordinary user's cron job"
cron_job anna nightly-report 's/ --lease 5m//' # The voters of this cluster are not managed.

echo '=== A user with a peer of her own'
ok 'systemd-run --quiet --unit own --uid anna -p Type=notify conch peer --name own --peer own=127.0.0.1:7500'
exits 64 'as anna conch lock nightly-x -- true'
said 'conch: two peers could be meant'
ok 'systemctl stop own; as anna conch lock nightly-x -- true'

echo '=== Upgrade and restart under a running job'
mkdir /mnt/conch
mount --bind /run/conch /mnt/conch
(as anna conch lock nightly-long -- sh -c 'echo $CONCH_TOKEN >/tmp/token; until [ -e /tmp/end ]; do sleep 1; done'; echo $? >/tmp/code) &
soon '[ -s /tmp/token ]'
before=$(systemctl show conch -P MainPID)
ok "systemctl reload conch; sleep 2; [ \$(systemctl show conch -P MainPID) = $before ]; journalctl -t conch -o cat | grep SIGHUP"
manual upgrade
ok "dpkg-query -W conch | grep 1.2.4; [ \$(systemctl show conch -P MainPID) != $before ]; grep ^rules /etc/conch/conch.toml"
ready
ok 'sleep 15; conch why nightly-long | grep "token *$(cat /tmp/token)"' # Three TTLs have passed.
exits 73 'conch lock nightly-long --try --addr unix:/root/b/conch.sock -- true'
touch /tmp/end
soon '[ -s /tmp/code ]'
ok '[ $(cat /tmp/code) = 0 ]'
ok 'conch lock x --addr unix:/mnt/conch/conch.sock -- echo inside through a bind mount'
umount /mnt/conch

echo '=== A crash'
ok 'systemctl kill -s KILL conch; sleep 2'
ready
ok '[ $(systemctl show conch -P NRestarts) = 1 ]'

echo '=== Other voters under a running job'
ok 'rm /tmp/token /tmp/code /tmp/end; conch note set kept before'
(conch lock long -- sh -c 'echo $CONCH_TOKEN >/tmp/token; until [ -e /tmp/end ]; do sleep 1; done'; echo $? >/tmp/code) &
soon '[ -s /tmp/token ]'
exits 77 'conch voters ttl 20s'
printf '[[rule]]\nwho = "user:root"\nlocks = "*"\nmay = "voters"\n' >>/etc/conch/rules.toml
ok 'systemctl reload conch; sleep 3'
exits 1 'conch voters ttl 20s'
said 'managed'
manual managed
ready
sed -i '1i managed = true' others.toml
for name in b c; do
	ok "systemctl restart peer-$name"
	soon "conch status --addr unix:/root/$name/conch.sock >/dev/null"
done
ok 'conch tls issue d e; (cat others.toml; echo "d = \"d.example.org:7400\"") >d.toml; (cat d.toml; echo "e = \"e.example.org:7400\"") >e.toml'
other d d.toml tls
exits 1 'sleep 2; conch status --addr unix:/root/d/conch.sock'
change 'add d=d.example.org:7400'
said '4 of 4 voters are up'
other e e.toml tls
change 'replace c e=e.example.org:7400'
ok 'systemctl stop peer-c; conch voters remove c'
said '4 of 4 voters are up'
ok 'systemctl stop peer-b; rm -r /root/b'
other b others.toml tls
change 'replace b b'
said '4 of 4 voters are up'
change 'remove d'
ok 'systemctl stop peer-d'
change 'remove d'
ok 'systemctl stop peer-b; sed s/b.example/b2.example/ others.toml >b.toml'
change 'address b=b2.example.org:7400'
other b b.toml tls
soon 'conch voters | grep "3 of 3 voters are up"'
change 'ttl 20s'
said 'TTL 20s: 3 of 3 voters are up'
ok 'systemctl restart conch'
ready
ok 'conch voters; conch why long | grep "token *$(cat /tmp/token)"; conch note get kept | grep before; grep "e gets a vote" /var/lib/conch/audit.log'
touch /tmp/end
soon '[ -s /tmp/code ]'
ok '[ $(cat /tmp/code) = 0 ]'

echo '=== Purge'
ok 'systemctl stop peer-b peer-e'
manual purge
exits 1 'pgrep -x conch || id conch || find /etc /run /usr /var/lib -name "*conch*" | grep .'

echo "RESULT: $failed failed"
systemctl reboot -ff
