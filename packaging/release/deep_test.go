package main

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"
)

// deepRelease makes the files of version 1.2.3 for linux/amd64, and returns their source and
// their directory. It skips the test unless .ci/deep runs it.
func deepRelease(t *testing.T) (source, dir string) {
	t.Helper()
	if os.Getenv("CONCH_TESTS") != "deep" || runtime.GOOS != "linux" {
		t.Skip("run it with .ci/deep, on Debian")
	}
	source, dir = checkout(t), filepath.Join(t.TempDir(), "dist")
	if err := release(source, dir, order{targets: []target{{"linux", "amd64"}}}); err != nil {
		t.Fatal(err)
	}
	return source, dir
}

// The package follows Debian's policy, but for the exceptions that it explains.
func TestLintian(t *testing.T) {
	_, dir := deepRelease(t)
	t.Log(run(t, dir, "lintian", "--allow-root", "--tag-display-limit", "0", "--fail-on", "error,warning", "conch_1.2.3_amd64.deb"))
}

// An operator who follows the manual on a Debian machine with systemd and cron gets a working
// cluster. The machine is emulated and has no network. Its steps are in testdata/guest.sh.
func TestMachine(t *testing.T) {
	source, dir := deepRelease(t)
	run(t, dir, "tar", "-xzf", "conch_1.2.3_linux_amd64.tar.gz")
	if err := writeDebian(source, dir, filepath.Join(dir, "conch_1.2.3_linux_amd64"), "amd64", version{"1.2.4", time.Now()}); err != nil {
		t.Fatal(err)
	}
	debian, work := debianSystem(t), t.TempDir()
	root := filepath.Join(work, "root")
	run(t, "", "cp", "-a", filepath.Join(debian, "root"), root)
	run(t, dir, "cp", "conch_1.2.3_amd64.deb", "conch_1.2.4_amd64.deb", filepath.Join(root, "root"))

	files := manualSteps(t, source)
	files["guest.sh"] = read(t, "testdata", "guest.sh")
	files["etc/systemd/system/guest.service"] = "[Unit]\nAfter=cron.service dbus.service\n[Service]\nExecStart=/bin/bash /guest.sh\n[Install]\nWantedBy=multi-user.target\n"
	for name, text := range files {
		if err := write(filepath.Join(root, name), text); err != nil {
			t.Fatal(err)
		}
	}
	run(t, "", "systemctl", "--quiet", "--root="+root, "enable", "guest.service")
	run(t, work, "mke2fs", "-q", "-t", "ext4", "-d", root, "disk.img", "1G")

	boot(t, work, filepath.Join(debian, "vmlinuz"))
	said := read(t, work, "guest.txt")
	t.Log(said)
	if !strings.Contains(said, "\nRESULT: 0 failed") {
		t.Errorf("a step has failed, or the machine did not finish. Its console:\n%s", read(t, work, "console.txt"))
	}
}

// manualSteps returns the commands of the manual as files for the machine: the blocks that are
// marked with a name, the line for the system's cron, and the page with the table of changes.
func manualSteps(t *testing.T, source string) map[string]string {
	t.Helper()
	steps := map[string]string{
		"manual/line":   regexp.MustCompile(`(?m)^0 3 \* \* \* +conch lock .*\n`).FindString(read(t, source, "docs/schedulers.md")),
		"manual/voters": read(t, source, "docs/without-init.md"),
	}
	marked := regexp.MustCompile("(?s)<!-- machine: (\\w+) -->\n```\\w*\n(.*?)```")
	for _, page := range []string{"tutorial", "deploy", "upgrade", "security", "without-init", "certificates"} {
		for _, block := range marked.FindAllStringSubmatch(read(t, source, "docs/"+page+".md"), -1) {
			steps["manual/"+block[1]] = block[2]
		}
	}
	for step, version := range map[string]string{"manual/install": "1.2.3", "manual/upgrade": "1.2.4"} {
		steps[step] = strings.ReplaceAll(steps[step], "VERSION", version)
	}
	return steps
}

// debianSystem returns a directory with a minimal Debian in root, and its kernel vmlinuz. It is
// downloaded once, into the user's cache.
func debianSystem(t *testing.T) string {
	t.Helper()
	cache, err := os.UserCacheDir()
	if err != nil {
		t.Fatal(err)
	}
	dir := filepath.Join(cache, "conch-ci", "bookworm")
	if _, err := os.Stat(filepath.Join(dir, "vmlinuz")); err == nil {
		return dir
	}
	run(t, "", "bash", "-ec", `rm -rf "$1"; mkdir -p "$1"; cd "$1"
		unshare -m debootstrap --arch=amd64 --variant=minbase --include=systemd,systemd-sysv,cron,dbus,libpam-systemd,procps,libnss-extrausers bookworm root
		apt-get download $(apt-cache depends linux-image-cloud-amd64 | awk '/Depends/ { print $2 }')
		dpkg-deb -x linux-image*.deb kernel
		mv kernel/boot/vmlinuz-* vmlinuz
		rm -r kernel linux-image*.deb root/var/cache/apt/archives/*.deb root/var/lib/apt/lists/*`, "bash", dir)
	return dir
}

// boot runs the machine on disk.img in dir until it ends. The machine's clock counts its
// instructions, so a slow or busy host costs it no lease.
func boot(t *testing.T, dir, kernel string) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	qemu := exec.CommandContext(ctx, "qemu-system-x86_64", "-accel", "tcg", "-icount", "shift=0", "-m", "1G", "-nic", "none", "-display", "none", "-no-reboot",
		"-rtc", "clock=vm,base="+time.Now().Format(time.DateOnly)+"T12:00:00", // The daily job must not see two days.
		"-kernel", kernel, "-append", "root=/dev/nvme0n1 rw rootwait console=ttyS0 quiet mitigations=off panic=1 systemd.mask=serial-getty@ttyS0.service",
		"-drive", "file=disk.img,format=raw,if=none,id=d,cache=unsafe", "-device", "nvme,drive=d,serial=1",
		"-serial", "file:console.txt", "-serial", "file:guest.txt")
	qemu.Dir = dir
	if out, err := qemu.CombinedOutput(); err != nil {
		t.Errorf("qemu: %v\n%s", err, out)
	}
}
