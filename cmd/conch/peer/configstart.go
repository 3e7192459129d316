package peer

import (
	"errors"
	"fmt"
	"net"
	"os"

	"github.com/conchlock/conch/cmd/conch/settings"
	"github.com/conchlock/conch/internal/local"
)

// checkStart finds what passes verify, and still cannot work. It takes no address and makes no
// file, because the peer may be running.
func (o *Options) checkStart() error {
	var wrong settings.Problems
	wrong.Check("listen", checkPort(o.Listen))
	wrong.Check("serve", checkPort(o.serve))
	wrong.Check("socket", local.CheckSocket(o.socket))
	wrong.Check("dir", checkDir(o.Dir))
	if o.TraceDir != o.Dir {
		wrong.Check("trace-dir", checkDir(o.TraceDir))
	}
	return errors.Join(append(wrong, o.checkTLSFlaw())...)
}

// checkPort returns an error if an address has a port that no machine has.
func checkPort(addr string) error {
	if addr == "" {
		return nil
	}
	_, port, err := net.SplitHostPort(addr)
	if err == nil {
		_, err = net.LookupPort("tcp", port)
	}
	return err
}

// checkDir returns an error if a file is in the way of a directory. One that is missing is made.
func checkDir(path string) error {
	info, err := os.Stat(path)
	if err == nil && !info.IsDir() {
		return fmt.Errorf("%s is not a directory", path)
	}
	return nil
}
