package chaos

import (
	"bytes"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/conchlock/conch/internal/testkit/longtest"
)

// captureEnv makes a process of this binary write to stdout all that passes its network.
const captureEnv = "CONCH_CAPTURE"

// capture reads packets until the process is killed.
func capture(out io.Writer) error {
	const every = unix.ETH_P_ALL<<8&0xff00 | unix.ETH_P_ALL>>8 // in the order of the network
	socket, err := unix.Socket(unix.AF_PACKET, unix.SOCK_RAW, every)
	if err != nil {
		return err
	}
	packet := make([]byte, 1<<16)
	for said := false; ; said = true {
		if !said {
			fmt.Fprintln(out, ready)
		}
		n, err := unix.Read(socket, packet)
		if err == unix.EINTR {
			continue
		} else if err != nil {
			return err
		}
		if _, err := out.Write(packet[:n]); err != nil {
			return err
		}
	}
}

// Three peers in three network namespaces are encrypted by five commands: who listens between
// them does not even learn what the locks are called.
func TestFiveCommands(t *testing.T) {
	longtest.Skip(t)
	dir := t.TempDir()
	conch := filepath.Join(dir, "conch")
	if out, err := exec.Command("go", "build", "-o", conch, "github.com/conchlock/conch/cmd/conch").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	names := []string{"a", "b", "c"}
	g, without := newGround(t, dir, names)
	if without != "" {
		t.Skip(without)
	}
	var peers strings.Builder
	for i, name := range names {
		fmt.Fprintln(&peers, name, g.addr(i))
	}
	if err := os.WriteFile(filepath.Join(dir, "peers.txt"), []byte(peers.String()), 0o644); err != nil {
		t.Fatal(err)
	}
	run := func(line string) {
		t.Helper()
		cmd := exec.Command(conch, strings.Fields(line)...)
		cmd.Dir = dir
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("conch %s: %v: %s", line, err, out)
		}
	}
	run("tls init")
	run("tls issue a b c")
	for _, c := range []struct {
		name, flags string
		seen        bool
	}{{"encrypted", " --tls-cert %s.pem", false}, {"not encrypted", " --plain-text", true}} {
		t.Run(c.name, func(t *testing.T) {
			packets := g.listen(t)
			for _, name := range names {
				flags := strings.ReplaceAll(c.flags, "%s", name)
				peer := exec.Command("ip", append([]string{"netns", "exec", g.space(name), conch}, strings.Fields("peer --name "+name+" --peers-file peers.txt --dir "+name+flags)...)...)
				peer.Dir, peer.SysProcAttr = dir, &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
				if err := peer.Start(); err != nil {
					t.Fatal(err)
				}
				t.Cleanup(func() { peer.Process.Signal(syscall.SIGTERM); peer.Wait() })
			}
			for _, name := range names {
				await(t, func() bool {
					_, err := os.Stat(filepath.Join(dir, name, "conch.sock"))
					return err == nil
				})
				run("lock the-secret-lock --addr unix:" + name + "/conch.sock -- true")
			}
			seen := packets()
			if len(seen) < 10_000 {
				t.Fatalf("only %d bytes were captured", len(seen))
			}
			if got := bytes.Contains(seen, []byte("the-secret-lock")); got != c.seen {
				t.Errorf("among %d bytes between the peers, the name of the lock is seen: %v, want %v", len(seen), got, c.seen)
			}
		})
	}
}

// listen begins to capture all that passes the router, and returns what ends that.
func (g *ground) listen(t *testing.T) (end func() []byte) {
	t.Helper()
	file, err := os.Create(filepath.Join(t.TempDir(), "packets"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { file.Close() })
	cmd := g.command("router")
	cmd.Env = append(os.Environ(), captureEnv+"=1")
	cmd.Stdout, cmd.Stderr = file, os.Stderr
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	read := func() []byte {
		text, err := os.ReadFile(file.Name())
		if err != nil {
			t.Fatal(err)
		}
		return text
	}
	await(t, func() bool { return bytes.HasPrefix(read(), []byte(ready)) })
	stop := func() { cmd.Process.Kill(); cmd.Wait() }
	t.Cleanup(stop)
	return func() []byte {
		stop()
		return read()
	}
}

// await waits until another process has done something.
func await(t *testing.T, done func() bool) {
	t.Helper()
	for !done() {
		if pause(t.Context(), 10*time.Millisecond); t.Context().Err() != nil {
			t.Fatal(t.Context().Err())
		}
	}
}
