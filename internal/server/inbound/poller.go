package inbound

import "os"

// AwaitPoller waits until the network poller has woken the readers of all connections that have
// something to read now. It returns at once where pipes cannot be polled.
func AwaitPoller() {
	r, w, err := os.Pipe()
	if err != nil {
		return
	}
	defer r.Close()
	defer w.Close()
	raw, err := r.SyscallConn()
	if err != nil {
		return
	}
	written := false
	_ = raw.Read(func(uintptr) (done bool) {
		if written {
			return true
		}
		written = true
		_, err := w.Write([]byte{0})
		return err != nil
	})
}
