package main

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"strings"
	"time"
)

// process is a server, or a process of clients. It ends when its input does.
type process struct {
	cmd *exec.Cmd
	in  io.WriteCloser
	out *bufio.Reader
	log *strings.Builder // what it has said on its standard error
}

// start starts a program in a directory.
func start(dir string, args ...string) (*process, error) {
	p := &process{cmd: exec.Command(args[0], args[1:]...), log: new(strings.Builder)}
	p.cmd.Dir, p.cmd.Stderr = dir, p.log
	in, err := p.cmd.StdinPipe()
	if err != nil {
		return nil, err
	}
	out, err := p.cmd.StdoutPipe()
	if err != nil {
		return nil, err
	}
	p.in, p.out = in, bufio.NewReader(out)
	return p, p.cmd.Start()
}

// startSelf starts this program in another role.
func startSelf(dir string, args ...string) (*process, error) {
	self, err := os.Executable()
	if err != nil {
		return nil, err
	}
	return start(dir, append([]string{self}, args...)...)
}

// stop asks a process to end, and kills it if it does not.
func (p *process) stop() {
	p.in.Close()
	p.cmd.Process.Signal(os.Interrupt)
	kill := time.AfterFunc(5*time.Second, func() { p.cmd.Process.Kill() })
	defer kill.Stop()
	io.Copy(io.Discard, p.out)
	p.cmd.Wait()
}

// servers are the processes of a service.
type servers []*process

func (list servers) stop() {
	for _, p := range list {
		p.cmd.Process.Signal(os.Interrupt) // all at once: some wait for each other
	}
	for _, p := range list {
		p.stop()
	}
}

// await tries until ready returns no error.
func (list servers) await(ready func() error) error {
	for end := time.Now().Add(time.Minute); ; time.Sleep(50 * time.Millisecond) {
		err := ready()
		if err == nil {
			return nil
		}
		if time.Now().After(end) {
			for _, p := range list {
				err = fmt.Errorf("%w\n%s", err, p.log)
			}
			return fmt.Errorf("not ready after a minute: %w", err)
		}
	}
}

func port(addr string) string {
	_, port, _ := net.SplitHostPort(addr)
	return port
}
