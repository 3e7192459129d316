# Installs the tools that the checks need. A tool that cannot be installed fails its part.

tools=${XDG_CACHE_HOME:-$HOME/.cache}/conch-ci

has() { command -v "$1" >/dev/null; }

# alone COMMAND... runs an installation while no other part of this run does.
alone() {
	local status=0
	until mkdir "$logs/installing" 2>/dev/null; do sleep 1; done
	"$@" || status=$?
	rmdir "$logs/installing"
	return $status
}

# apt_get ARG... runs apt-get as root.
apt_get() {
	local apt=(env DEBIAN_FRONTEND=noninteractive apt-get -qq -o DPkg::Lock::Timeout=-1)
	[ "$(id -u)" = 0 ] || apt=(sudo -n "${apt[@]}")
	alone "${apt[@]}" "$@"
}

# apt_install PACKAGE... installs Debian packages.
apt_install() {
	echo "installing $*"
	apt_get update && apt_get install --no-install-recommends "$@" >/dev/null || {
		echo "cannot install $*; install that by hand and try again"
		return 1
	}
}

# need COMMAND [PACKAGE...] installs the Debian packages of a command unless it is in PATH,
# wherever it came from. By default the package has the name of the command.
need() {
	has "$1" || apt_install "${2:-$1}" "${@:3}"
}

# need_packages PACKAGE... installs those of the Debian packages that are missing.
need_packages() {
	local package missing=()
	for package; do
		[ "$(dpkg-query -Wf '${db:Status-Status}' "$package" 2>/dev/null)" = installed ] || missing+=("$package")
	done
	[ ${#missing[@]} = 0 ] || apt_install "${missing[@]}"
}

# need_version COMMAND VERSION [GO-PACKAGE] puts that version of a tool into PATH, because
# the findings of linters vary. It compiles a Go package, because a linter cannot read code for a newer
# Go than the one that built it. Other tools come from conda-forge if micromamba is there, or else from pip.
need_version() {
	local dir=$tools/$1-$2
	[ -x "$dir/bin/$1" ] || has micromamba || [ $# = 3 ] || python3 -c 'import ensurepip' 2>/dev/null ||
		apt_install python3-venv
	alone install_version "$dir" "$@"
	mkdir -p "$tmp/bin"
	ln -sf "$dir/bin/$1" "$tmp/bin"
	PATH=$tmp/bin:$PATH
}

# install_version DIR COMMAND VERSION [GO-PACKAGE]
install_version() {
	[ ! -x "$1/bin/$2" ] || return 0
	echo "installing $2 $3 in $1"
	rm -rf "$1"
	if [ $# = 4 ]; then
		GOBIN=$1/bin go install "$4@v$3"
	elif has micromamba; then
		micromamba create -qy -p "$1" -c conda-forge "$2=$3"
	else
		python3 -m venv "$1" && "$1/bin/pip" install -q "$2==$3"
	fi
}

# need_conda COMMAND VERSION installs a program from conda-forge, unless it is in PATH.
need_conda() {
	has "$1" && return
	has micromamba || { echo "cannot install $1; put $1 $2 or micromamba into PATH"; return 1; }
	need_version "$@"
}

need_golangci_lint() { need_version golangci-lint 2.16.0 github.com/golangci/golangci-lint/v2/cmd/golangci-lint; }

# need_pytest sets $python to an interpreter that has pytest, gevent and eventlet, and can build wheels.
# With micromamba, that is the oldest Python that clients/python supports.
need_pytest() {
	local modules='import setuptools, eventlet, gevent, pip, pytest, wheel' # With Python 3.9, setuptools fails after pip.
	if has micromamba; then
		python=$tools/python-3.9/bin/python
		"$python" -c "$modules" 2>/dev/null ||
			alone micromamba create -qy -p "$tools/python-3.9" -c conda-forge python=3.9 eventlet gevent pip pytest setuptools wheel
		return
	fi
	for python in python3 /usr/bin/python3; do
		"$python" -c "$modules" 2>/dev/null && return
	done
	apt_install python3-eventlet python3-gevent python3-pip python3-pytest python3-setuptools python3-wheel
}

# need_newest_python sets $python to the newest release of Python, with pytest and the tools to build
# wheels. The tests for gevent and eventlet skip themselves, because those get their builds later.
need_newest_python() {
	local version=3.15 packages=(pip pytest setuptools wheel)
	local dir=$tools/python-$version
	python=$dir/bin/python
	"$python" -c 'import setuptools, pip, pytest, wheel' 2>/dev/null && return
	echo "installing Python $version in $dir"
	rm -rf "$dir"
	if has micromamba; then
		alone micromamba create -qy -p "$dir" -c conda-forge "python=$version" "${packages[@]}"
		return
	fi
	has "python$version" || { echo "cannot install Python $version; put python$version or micromamba into PATH"; return 1; }
	"python$version" -m venv "$dir"
	"$dir/bin/pip" install -q "${packages[@]}"
}

# need_gunicorn puts a python3 that has gunicorn, Django and APScheduler into PATH.
need_gunicorn() {
	python3 -c 'import apscheduler, django, gunicorn' 2>/dev/null && return
	need_packages python3-apscheduler python3-django python3-gunicorn
	mkdir -p "$tmp/bin"
	ln -sf /usr/bin/python3 "$tmp/bin" # The modules of Debian need its own interpreter.
	PATH=$tmp/bin:$PATH
}

# need_servers sets $python to an interpreter that has pytest and the servers of the manual's recipes.
# Those of Debian 12 are too old for the recipes. With Python 3.13, an early import of APScheduler does
# not hang under gevent, so the test could not show that the recipe avoids this.
need_servers() {
	local dir=$tools/python-servers-3.12
	local packages=(apscheduler=3.11 celery=5.6 django=6.0 fastapi=0.135 gevent=25.9 gunicorn=25.3 uvicorn=0.48)
	need busybox busybox-static
	need dash
	need pgrep procps
	need unshare util-linux

	python=$dir/bin/python
	"$python" -c 'import apscheduler, celery, django, fastapi, gevent, gunicorn, pytest, redis, uvicorn' 2>/dev/null && return
	echo "installing the servers in $dir"
	rm -rf "$dir"
	if has micromamba; then
		alone micromamba create -qy -p "$dir" -c conda-forge python=3.12 pytest redis-py redis-server "${packages[@]}"
		return
	fi
	has python3.12 || { echo "cannot install the servers; put python3.12 or micromamba into PATH"; return 1; }
	python3.12 -c 'import ensurepip' 2>/dev/null || apt_install python3.12-venv
	need redis-server
	python3.12 -m venv "$dir"
	printf '%s.*\n' "${packages[@]/=/==}" | xargs "$dir/bin/pip" install -q pytest 'celery[redis]'
}

# need_node demands Node.js 26. It installs nothing, because Debian's Node.js is too old.
need_node() {
	node -e 'process.exit(parseInt(process.versions.node) >= 26 ? 0 : 1)' 2>/dev/null && has npm ||
		{ echo "the tests need Node.js 26 or later: put node and npm into PATH"; return 1; }
}

# need_node_package installs the tools of clients/node.
need_node_package() {
	need_node
	need pgrep procps
	(cd "$root/clients/node" && alone npm ci --prefer-offline --ignore-scripts)
}

# need_test_tools provides the programs without which tests of the main module skip themselves.
need_test_tools() {
	need curl
	need_node
	need python3
	if [ "$(uname)" = Linux ]; then
		need busybox busybox-static
		need dash
		need ip iproute2
		need haproxy
		need nft nftables
		need sudo
		need systemd-analyze systemd
		need_promtool
	fi
	need_grpcurl
}

# need_java provides the programs with which slow tests run the example and the manual's steps for Java.
need_java() {
	need javac default-jdk-headless
	need openssl
}

need_grpcurl() {
	go build -modfile=tools/go.mod -o "$tools/grpcurl/" github.com/fullstorydev/grpcurl/cmd/grpcurl
	PATH=$tools/grpcurl:$PATH
}

# need_unpacked COMMAND PACKAGE... unpacks the programs of the first of the Debian packages that
# exists, unless the command is in PATH. Installing such a package would start a server.
need_unpacked() {
	local dir=$tools/$1 package
	has "$1" && return
	if [ ! -x "$dir/$1" ]; then
		echo "installing $1 in $dir"
		mkdir -p "$dir" "$tmp/unpack-$1"
		apt_get update && (
			cd "$tmp/unpack-$1"
			for package in "${@:2}"; do apt-get -qq download "$package" 2>/dev/null && break; done
			dpkg -x ./*.deb . && mv usr/*bin/* "$dir"
		) || { echo "cannot install $1; put it into PATH and try again"; return 1; }
	fi
	PATH=$dir:$PATH
}

# In older releases of Debian, promtool is in the package of the server.
need_promtool() { need_unpacked promtool promtool prometheus; }

# Debian's build of Prometheus cannot discover targets in Kubernetes.
need_prometheus() {
	need curl
	need_conda prometheus 2.34.0
}

# need_module_tools does the same for the other modules.
need_module_tools() {
	need chromium
	need pk12util libnss3-tools
	need openssl
	need_pytest
	export PYTHON=$python # packaging/release builds the wheel with this interpreter.
	need_postgres
	[ "$(uname)" != Linux ] || need systemd-sysusers systemd
}

need_postgres() { compgen -G '/usr/lib/postgresql/*/bin/initdb' >/dev/null || need initdb postgresql; }

# need_proxies provides the proxies that a deep test puts between a program and its peer.
need_proxies() {
	PATH=$PATH:/usr/sbin
	need nginx nginx-light
	! has dpkg-query || need_packages libnginx-mod-stream # Another part may have installed nginx without it.
	need haproxy
	need_conda traefik 3.7.1
}

# need_wine provides Wine, and the compiler for what .ci/systems/wine.sh adds to it.
need_wine() {
	need wine wine wine64
	need x86_64-w64-mingw32-gcc gcc-mingw-w64-x86-64-win32
}

# need_podman provides podman with its network, and static programs for the base images.
need_podman() {
	PATH=$PATH:/usr/sbin
	need runc
	need iptables
	need catatonit
	need podman
	[ -x /usr/lib/podman/aardvark-dns ] || apt_install netavark aardvark-dns
	has busybox && ! ldd "$(command -v busybox)" >/dev/null 2>&1 || apt_install busybox-static
}

need_compose() {
	need python3
	need_podman
	need_conda docker-compose 5.5.1
}

# need_kubernetes provides all programs of a Kubernetes node and its control plane.
need_kubernetes() {
	local version=1.34
	local dir=$tools/kubernetes-node-$version
	PATH=$PATH:/usr/sbin
	need openssl
	need python3
	need runc
	need iptables
	need_unpacked containerd containerd
	[ -x /usr/lib/cni/bridge ] || apt_install containernetworking-plugins
	has kube-apiserver && has kubelet && return
	has micromamba || { echo "cannot install Kubernetes; put its programs, etcd and coredns, or micromamba, into PATH"; return 1; }
	[ -x "$dir/bin/kubelet" ] || micromamba create -qy -p "$dir" -c conda-forge kubernetes-{server,node,client}=$version etcd coredns
	PATH=$dir/bin:$PATH
}
