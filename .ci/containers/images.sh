# images.sh ARCHIVE PREVIOUS builds the images of packaging/docker/Dockerfile with podman, and saves them.
# Those of the checkout get the tag "local". PREVIOUS is the source tree of the previous release, whose images
# get the tag "previous". That tree gets its program in bin, and its manifests and its manual get its tag.
# Nothing is pulled: busybox stands in for Alpine and, with this machine's Go, for the image golang.
source "$root/.ci/containers/lib.sh"
use_podman

# base NAME [CHANGE...] imports the directory "base" as an image.
base() { tar -C base -c . | podman import --quiet "${@:2}" - "$1" >/dev/null; }

# build SOURCE TAG builds both images. The default format, OCI, would drop the health check.
build() {
	local target
	for target in peer=conch job=conch-job; do
		step "building ${target#*=}:$2"
		podman build --quiet --format docker --pull=never --network none --ulimit nofile=4096:4096 --ulimit nproc=4096:4096 \
			--volume "$GOROOT:/goroot:ro" --volume "$GOMODCACHE:/mod" --volume "$GOCACHE:/cache" \
			--file "$1/packaging/docker/Dockerfile" --target "${target%=*}" --tag "docker.io/library/${target#*=}:$2" "$1" >/dev/null
	done
}

mkdir -p base/bin
mkdir -m 1777 base/tmp
cp "$(command -v busybox)" base/bin
for applet in $(busybox --list | grep -vx busybox); do ln -s busybox "base/bin/$applet"; done
for image in $(grep -ho 'alpine:[0-9.]*' {"$root","$2"}/packaging/docker/Dockerfile | sort -u); do
	base "$image" --change=ENV=PATH=/usr/local/bin:/bin
done
for image in $(grep -ho 'golang:[0-9.]*' {"$root","$2"}/packaging/docker/Dockerfile | sort -u); do
	base "$image" --change=ENV={PATH=/goroot/bin:/bin,HOME=/tmp,GOMODCACHE=/mod,GOCACHE=/cache,GOPROXY=off,GOFLAGS=-buildvcs=false}
done
cp "$(command -v catatonit)" base/bin
base docker.io/library/pause:local --change='ENTRYPOINT ["/bin/catatonit", "-P"]'

build "$root" local
build "$2" previous
install -D "$(podman image mount docker.io/library/conch:previous)/conch" "$2/bin/conch"
sed -i -E 's/\b(conch(-job)?):local/\1:previous/g' "$2"/{packaging/*/*.yaml,docs/*.md}
podman save --quiet --multi-image-archive --output "$1" docker.io/library/{pause:local,conch{,-job}:{local,previous}}
