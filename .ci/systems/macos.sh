#!/usr/bin/env bash
# Runs a command as on a Mac: as an ordinary user, with 127.0.0.1 as the only loopback address, and with
# a TMPDIR of 49 bytes that leads through a symbolic link. Whatever it leaves running ends with it.
set -euo pipefail
[ "$$" = 1 ] || exec unshare --user --map-root-user --net --pid --fork --kill-child --mount-proc "$BASH" "$0" "$@"

PATH=$PATH:/usr/sbin:/sbin
ip link set lo up
ip addr del 127.0.0.1/8 dev lo
ip addr add 127.0.0.1/32 dev lo
own=$(mktemp -d /tmp/macos.XXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXXX)
trap 'rm -rf "$own"' EXIT
mkdir "$own/private"
ln -s private "$own/T"
TMPDIR=$own/T/ unshare --user --map-user=501 --map-group=20 "$@"
