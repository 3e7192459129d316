#!/usr/bin/env bash
# Runs a command with Wine ready for Go programs, in a network that has only loopback. Whatever the
# command leaves running ends with it. .ci/deep windows installs what this needs.
#
#	GOOS=windows .ci/systems/wine.sh go test -exec wine ./fence
#
# Wine 8 is not Windows. It enforces no access lists, and makes no symbolic links. Its Unix sockets are
# a stand-in from wine.c.
set -euo pipefail
# Addresses are not randomized, because Debian's Wine has no preloader: a process cannot start if Linux
# puts its heap at 0x7ffe0000, where Windows has the shared user data.
[ "$$" = 1 ] || exec setarch -R unshare --user --map-root-user --net --pid --fork --kill-child --mount-proc "$BASH" "$0" "$@"

here=$(dirname "$0")
base=${XDG_CACHE_HOME:-$HOME/.cache}/conch-ci/wine
export WINEDEBUG=${WINEDEBUG:--all} WINEDLLOVERRIDES='mscoree,mshtml,winemenubuilder.exe=' LC_ALL=C.UTF-8
unset DISPLAY WAYLAND_DISPLAY
PATH=$PATH:/usr/sbin:/sbin
ip link set lo up
own=$(mktemp -d)

# make_base makes the Windows that all runs share, which takes 700 MB.
make_base() {
	export WINEPREFIX=$base TMPDIR=$own
	wineboot -i
	wine winecfg -v win10
	wineserver -w
	touch "$base/ready"
}

make_stand_ins() {
	x86_64-w64-mingw32-gcc -shared -o "$base/drive_c/windows/system32/bcryptprimitives.dll" "$here/wine.c" -ladvapi32 -lws2_32 -lmswsock
	cp "$here/wine.c" "$base"
}

mkdir -p "$base"
(
	flock 9
	[ -e "$base/ready" ] || make_base </dev/null >&2
	cmp -s "$here/wine.c" "$base/wine.c" || make_stand_ins
) 9>"$base.lock"

# A server cannot be shared between namespaces, so each run has its own, with its own user directory.
export WINEPREFIX=$own/prefix TMPDIR=$own
trap 'wineserver -k && wineserver -w || true; rm -rf "$own"' EXIT
mkdir -p "$WINEPREFIX/drive_c/users/root/Temp"
cp -a "$base"/{*.reg,.update-timestamp,dosdevices} "$WINEPREFIX"
ln -s "$base/drive_c/windows" "$WINEPREFIX/drive_c"
# Wine's services must outlast the first program, and must not keep the command's pipes open.
{ wineserver -p && wine cmd /c exit; } </dev/null >/dev/null 2>&1
umask 077 # Wine derives access lists from modes, and a user's directories are private on Windows.
"$@"
