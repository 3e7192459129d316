# What .ci/run and .ci/deep share. It needs bash, coreutils, git and Go.
#
# Downloads and compilers have no time limit. Only running tests and programs have one.

command -v go >/dev/null || PATH=$PATH:/usr/local/go/bin
export HOME=${HOME:-~}
[ -w "$HOME" ] || { HOME=${TMPDIR:-/tmp}/conch-ci-home; mkdir -p "$HOME"; }
# Git refuses to stamp binaries in a checkout that belongs to another user.
export GOFLAGS="${GOFLAGS:-} -buildvcs=false"
unset CONCH_TESTS
root=$PWD
source .ci/tools.sh
# With a shared cache, golangci-lint reports findings under the paths of other checkouts, where
# neither its exclusions nor its test for new code match.
export GOLANGCI_LINT_CACHE=$tools/findings$root

# main "PART..." [PART...] runs the function part_NAME for each of the further arguments, or
# for all parts if there are none. A failed part fails the run, but the others still run.
# The part "test" is timed from inside, so that the output of go test can end the log.
main() {
	local all=$1 failed=() part began status
	shift
	for part; do
		[[ " $all " = *" $part "* ]] || { echo "there is no part $part; choose from: $all" >&2; exit 64; }
	done
	exec 2>&1 </dev/null
	trap 'exit 130' INT
	for part in ${*:-$all}; do
		printf '\n=== %s, after %d s\n' "$part" $SECONDS
		began=$SECONDS
		set +e # As the condition of if or ||, the part would ignore set -e.
		(
			set -e
			tmp=$(mktemp -d)
			trap 'rm -rf "$tmp"' EXIT
			"part_$part"
		)
		status=$?
		set -e
		if [ $status != 0 ]; then
			failed+=("$part")
			echo "--- $part: FAILED, $((SECONDS - began)) s"
		elif [ "$part" != test ]; then
			echo "--- $part: passed, $((SECONDS - began)) s"
		fi
	done
	if [ ${#failed[@]} -gt 0 ]; then
		printf '\nFAILED after %d s: %s\n' $SECONDS "${failed[*]}"
		exit 1
	fi
}

# files NAME lists the files of the project whose names match a pattern.
files() {
	find . '(' -name '.?*' -o -name node_modules -o -name testdata -o -path ./dist -o -path ./runs ')' -prune \
		-o -type f -name "$1" -print | sort
}

# modules lists the directories of all Go modules.
modules() { files go.mod | sed 's,/go.mod$,,'; }

# each_module COMMAND... runs a command in each module that has code, and fails if any run does.
# set -e does not apply inside the command.
each_module() {
	local module status=0
	for module in $(modules); do
		[ -n "$(cd "$module" && files '*.go')" ] || continue
		(cd "$module" && "$@") || { echo "failed in module $module: $*"; status=1; }
	done
	return $status
}

# baseline prints the commit after which code counts as new. A checkout that lacks it, such as a
# shallow clone, uses its oldest commit. Without any history it prints nothing.
baseline() {
	local release=3ddf0c1
	if [ ! -e .git ]; then
		echo "this copy has no history, so no Go or TypeScript code counts as new" >&2
	elif git merge-base --is-ancestor $release HEAD 2>/dev/null; then
		echo $release
	else
		echo "commit $release is not in the history; code counts as new from the oldest commit on" >&2
		git rev-list --max-parents=0 HEAD | tail -n 1
	fi
}

# changed COMMIT FILTER PATTERN lists the untracked files that match a pattern, and those that
# differ from a commit in a way that git diff --diff-filter selects.
changed() {
	git diff --name-only --relative --diff-filter="$2" "$1" -- "$3"
	git ls-files --others --exclude-standard -- "$3"
}

# build_conch puts the command into PATH, and the names of its algorithms into $algorithms.
build_conch() {
	go build -o "$tmp/bin/conch" ./cmd/conch
	PATH=$tmp/bin:$PATH
	algorithms=$(conch __complete peer --algorithm '' 2>/dev/null | grep -v '^:')
}

# test_python FILE... runs tests of the Python package. They mostly wait for leases, so several
# files run at a time.
test_python() {
	need_pytest
	build_conch
	export CONCH_BINARY=$tmp/bin/conch PYTHONDONTWRITEBYTECODE=1
	printf '%s\n' "$@" | timeout --foreground 30m xargs -n 1 -P 4 sh -c '
		out=$("$0" -m pytest -q -p no:cacheprovider "$1" 2>&1) || { echo "$out"; exit 1; }
		echo "$1: $(echo "$out" | tail -n 1)"' "$python"
}

# demo PEERS ALGORITHM [FLAG...] runs real peers and checks their traces.
demo() {
	local dir=$tmp/demo args=(--peers "$1" --algorithm "${@:2}")
	echo "conch demo ${args[*]}"
	{ timeout --foreground 5m conch demo --dir "$dir" "${args[@]}" && conch check "$dir"; } >"$tmp/out" 2>&1 || {
		cat "$tmp/out"
		tail -n 20 "$dir"/*.log
		return 1
	}
	rm -r "$dir"
}
