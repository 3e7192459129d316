#!/usr/bin/env bash
# sandbox.sh DIR COMMAND... runs a command in DIR, with its own network, mounts, processes and cgroups.
# Whatever a container engine or a kubelet sets up in there ends with the command. The network has
# no route to the outside, and the kernel's other settings are read-only. It needs root.
#
# With SANDBOX_USERS=1 the command also gets a user namespace. In one, a kubelet accepts that it
# cannot change the kernel's settings.
set -euo pipefail

# Each stage starts the next one in more namespaces.
next=(bash "${BASH_SOURCE[0]}")

# outside creates cgroups below the caller's, and removes them afterwards.
outside() {
	local controller path group
	mkdir -p "$1"
	SANDBOX=$(realpath "$1")
	export SANDBOX
	groups=()
	trap remove_cgroups EXIT
	while IFS=: read -r _ controller path; do
		controller=${controller#name=}
		[ -n "$controller" ] || [ -e /sys/fs/cgroup/cgroup.controllers ] || controller=unified
		[ -d "/sys/fs/cgroup/$controller$path" ] || continue
		group=/sys/fs/cgroup/$controller$path/conch-ci-$$
		mkdir "$group"
		groups+=("$group")
		if [ "$controller" = cpuset ]; then
			cat "$group/../cpuset.cpus" >"$group/cpuset.cpus"
			cat "$group/../cpuset.mems" >"$group/cpuset.mems"
		fi
	done </proc/self/cgroup
	(
		for group in "${groups[@]}"; do echo $BASHPID >"$group/cgroup.procs"; done
		SANDBOX_STAGE=in_cgroups exec unshare --mount --cgroup "${next[@]}" "${@:2}"
	)
}

remove_cgroups() {
	local group
	for group in "${groups[@]}"; do
		# The kernel may still be ending the last processes.
		for _ in {1..50}; do
			find "$group" -depth -type d -exec rmdir {} + 2>/dev/null && break
			sleep 0.2
		done
	done
}

# in_cgroups mounts the cgroups again, so that only the sandbox's own are visible.
in_cgroups() {
	local mounts target type options
	mounts=$(awk '$3 ~ /^cgroup2?$/ { print $2, $3, $4 }' /proc/mounts)
	umount --lazy /sys/fs/cgroup
	[[ $mounts = "/sys/fs/cgroup cgroup2 "* ]] || mount -t tmpfs none /sys/fs/cgroup
	while read -r target type options; do
		mkdir -p "$target"
		mount -t "$type" -o "$options" "$type" "$target"
	done <<<"$mounts"

	export SANDBOX_STAGE=inside
	set -- unshare --net --mount --uts --ipc --pid --fork --kill-child --mount-proc "${next[@]}" "$@"
	[ -n "${SANDBOX_USERS:-}" ] || exec "$@"
	# Only a process outside of a user namespace can give it more than one user.
	unshare --user sh -c 'until grep -q . /proc/self/gid_map; do sleep 0.1; done; exec "$@"' sh "$@" &
	while [ "$(readlink /proc/$!/ns/user)" = "$(readlink /proc/$$/ns/user)" ]; do sleep 0.1; done
	echo '0 0 65536' >/proc/$!/uid_map
	echo '0 0 65536' >/proc/$!/gid_map
	wait $!
}

# inside hides the machine's own state, and stays as process 1 to reap orphans.
inside() {
	local dir
	cd "$SANDBOX"
	hostname sandbox
	ip link set lo up
	mount --bind /proc/sys /proc/sys
	mount --bind /proc/sys/net /proc/sys/net
	mount -o remount,bind,ro /proc/sys
	# Podman would replace a name server on a loopback address by public ones.
	ip address add 10.53.0.1/32 dev lo
	echo 'nameserver 10.53.0.1' >resolv.conf
	echo '127.0.0.1 localhost sandbox' >hosts
	mount --bind resolv.conf /etc/resolv.conf
	mount --bind hosts /etc/hosts
	mount -t tmpfs none /run
	mount -t tmpfs none /dev/shm
	for dir in var/{lib,log,cache,tmp}; do
		mkdir -p "$dir"
		mount --bind "$dir" "/$dir"
	done
	mount --make-rshared /
	unset SANDBOX_STAGE {http,https,all}_proxy {HTTP,HTTPS,ALL}_PROXY
	trap 'exit 130' INT TERM
	HOME=$SANDBOX "$@" &
	wait $!
}

"${SANDBOX_STAGE:-outside}" "$@"
