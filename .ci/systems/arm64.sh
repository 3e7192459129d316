#!/usr/bin/env bash
# Runs a command that can start programs for linux/arm64, which can start others. They run under
# qemu-user. This needs Linux 6.7, since which a namespace can have its own binary formats.
set -euo pipefail
[ "$$" = 1 ] || exec unshare --user --map-root-user --net --pid --fork --kill-child --mount-proc "$BASH" "$0" "$@"

PATH=$PATH:/usr/sbin:/sbin
ip link set lo up
mount -t binfmt_misc none /proc/sys/fs/binfmt_misc
# The header of a 64-bit ELF executable for AArch64. With the flag P, programs get their own argv[0].
magic='\x7fELF\x02\x01\x01\x00\x00\x00\x00\x00\x00\x00\x00\x00\x02\x00\xb7\x00'
mask='\xff\xff\xff\xff\xff\xff\xff\x00\xff\xff\xff\xff\xff\xff\xff\xff\xfe\xff\xff\xff'
printf %s ":aarch64:M::$magic:$mask:$(command -v qemu-aarch64):P" >/proc/sys/fs/binfmt_misc/register
export QEMU_CPU=neoverse-n1 # Tests recognize qemu by this variable.
unshare --user --map-user=1000 --map-group=1000 "$@"
