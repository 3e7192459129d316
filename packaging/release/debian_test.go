package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

// debianRoot returns a directory that stands for a machine's root, and a function that runs dpkg
// for that machine in dir.
func debianRoot(t *testing.T, dir string) (string, func(args ...string) string) {
	t.Helper()
	for _, command := range []string{"dpkg", "systemd-sysusers", "systemctl"} {
		if _, err := exec.LookPath(command); err != nil || os.Getuid() != 0 {
			t.Skipf("it takes root, and %s", command)
		}
	}
	root := t.TempDir()
	for name, text := range map[string]string{
		"var/lib/dpkg/status":        "Package: systemd\nStatus: install ok installed\nVersion: 1\nArchitecture: all\nMaintainer: nobody\nDescription: stands for the real one\n",
		"var/lib/dpkg/info/format":   "1\n",
		"var/lib/dpkg/updates/.keep": "",
		"etc/systemd/system/.keep":   "",
		"var/lib/conch/votes":        "",
		"run/conch/state.json":       "", // A peer leaves this behind.
	} {
		if err := write(filepath.Join(root, name), text); err != nil {
			t.Fatal(err)
		}
	}
	return root, func(args ...string) string {
		t.Helper()
		return run(t, dir, "dpkg", append([]string{"--root=" + root, "--force-script-chrootless", "--log=" + filepath.Join(root, "log")}, args...)...)
	}
}

// testDebian installs the package below a directory that stands for a machine's root. There it
// is used, upgraded, removed and purged.
func testDebian(t *testing.T, source, dir, tarball string) {
	root, dpkg := debianRoot(t, dir)
	said := dpkg("--install", "conch_1.2.3_"+runtime.GOARCH+".deb")
	if !strings.Contains(said, "conch init") {
		t.Errorf("installing does not say how to start a peer:\n%s", said)
	}
	if users := read(t, root, "etc/passwd"); !strings.HasPrefix(users, "conch:") {
		t.Errorf("there is no user conch:\n%s", users)
	}
	checkFiles(t, root, true, "usr/bin/conch", "usr/lib/systemd/system/conch.service", "etc/conch/conch.toml")
	checkFiles(t, root, true, "usr/lib/systemd/system/conch-cron@.service", "etc/conch/cron", "etc/needrestart/conf.d/conch.conf")
	checkProgram(t, filepath.Join(root, "usr/bin/conch"), filepath.Join(root, "usr/share/man/man1"),
		filepath.Join(root, "usr/share/bash-completion/completions/conch"), filepath.Join(root, "usr/share/doc/conch/LICENSES.txt"))

	group := strings.Split(read(t, root, "etc/group"), ":")[2]
	if addr, mode := read(t, root, "etc/conch/addr"), run(t, root, "stat", "-c", "%a %g", "etc/conch/addr"); addr != "unix:/run/conch/conch.sock\n" || mode != "640 "+group+"\n" {
		t.Errorf("the default address is %q, with mode and group %q", addr, mode)
	}

	// An upgrade leaves alone what the operator has changed, and redirects no program.
	run(t, root, "mv", "etc/conch/addr", "addr")
	const config = "name = \"mine\"\n"
	if err := write(filepath.Join(root, "etc/conch/conch.toml"), config); err != nil {
		t.Fatal(err)
	}
	run(t, "", "systemctl", "--quiet", "--root="+root, "enable", "conch.service", "conch-cron@shop.service")
	run(t, root, "touch", "etc/conch/cron/shop")
	folder := filepath.Join(dir, strings.TrimSuffix(tarball, ".tar.gz"))
	run(t, dir, "tar", "-xzf", tarball)
	if err := writeDebian(source, dir, folder, runtime.GOARCH, version{"1.2.4", time.Now()}); err != nil {
		t.Fatal(err)
	}
	if said := dpkg("--install", "conch_1.2.4_"+runtime.GOARCH+".deb"); !strings.Contains(said, "systemctl restart conch") || !strings.Contains(said, "conch-cron@") {
		t.Errorf("upgrading does not say how to use the new version:\n%s", said)
	}
	if text := read(t, root, "etc/conch/conch.toml"); text != config {
		t.Errorf("the upgrade has changed the configuration:\n%s", text)
	}

	checkFiles(t, root, false, "etc/conch/addr")
	run(t, root, "mv", "addr", "etc/conch/addr")

	dpkg("--remove", "conch")
	checkFiles(t, root, false, "usr/bin/conch")
	checkFiles(t, root, true, "etc/conch/conch.toml", "etc/conch/cron/shop", "var/lib/conch/votes")
	run(t, root, "rm", "etc/conch/cron/shop")
	dpkg("--install", "conch_1.2.4_"+runtime.GOARCH+".deb")
	run(t, "", "systemctl", "--quiet", "--root="+root, "is-enabled", "conch.service")
	if said := dpkg("--purge", "conch"); !strings.Contains(said, "rm -rf /var/lib/conch") {
		t.Errorf("purging does not say how to remove the peer's memory:\n%s", said)
	}
	checkFiles(t, root, true, "var/lib/conch/votes")
	for path := range strings.Lines(run(t, root, "find", ".", "-path", "./var/lib/conch", "-prune", "-o", "-name", "*conch*", "-print")) {
		t.Errorf("purging leaves %s", path)
	}
}

func checkFiles(t *testing.T, root string, want bool, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := os.Lstat(filepath.Join(root, name)); (err == nil) != want {
			t.Errorf("%s: %v", name, err)
		}
	}
}
