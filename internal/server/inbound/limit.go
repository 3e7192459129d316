package inbound

import (
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"syscall"
	"time"

	"github.com/conchlock/conch/internal/rpc/fault"
)

// A peer needs file descriptors for its links and files at any time, so clients must not use them up.
// The system gives a new connection the lowest free number, and so that number tells how many are
// in use:
//
//	0 ............ shared ......... reserved ......... limit
//	| any client  | a few for each | no client        |

// descriptors divides the file descriptors of a process.
type descriptors struct {
	shared, reserved, limit int
	each                    int // One client may have so many from shared on.
}

func divide(limit int) descriptors {
	reserved := limit - max(16, limit/8)
	shared := reserved - max(4, limit/8)
	return descriptors{shared: shared, reserved: reserved, limit: limit, each: min(16, (reserved-shared)/4)}
}

const (
	// acceptBatch connections are accepted in a row. Even without TLS, each costs several keep-alives.
	acceptBatch = 8
	// maxRefused connections stay open for lastWords, so that their clients can read the refusal.
	maxRefused = 4
	// warnPause is the least time between two warnings.
	warnPause = time.Minute
)

// refusal returns the answer to a connection that is not accepted, as an error of a JSON call.
func refusal() string {
	body := fmt.Sprintf(`{"code":"resource_exhausted","message":%q}`, fault.ErrNoConnection)
	return fmt.Sprintf("HTTP/1.1 429 Too Many Requests\r\nConnection: close\r\nContent-Type: application/json\r\nContent-Length: %d\r\n\r\n%s", len(body), body)
}

// limited is a listener that refuses connections when descriptors run short. Only one goroutine may
// call Accept.
type limited struct {
	net.Listener
	descriptors
	answer string // It is written to a connection that is refused.
	warn   func(string)

	inBatch     int    // So many sockets were accepted since awaitOthers.
	awaitOthers func() // It is AwaitPoller.

	late    map[string][]syscall.RawConn // The connections from shared on, by Origin. Some are closed.
	refused []net.Conn
	warned  time.Time
}

// Limit returns a listener that leaves an eighth of the process's file descriptors for other uses, and
// keeps one client from taking all the rest. It calls warn, at most once a minute, when it refuses a
// connection. After each batch of new connections, it lets the existing ones be served first. It has
// no effect on connections that are not plain sockets.
func Limit(l net.Listener, warn func(string)) net.Listener { return limit(l, refusal(), warn) }

func limit(l net.Listener, answer string, warn func(string)) net.Listener {
	return &limited{Listener: l, descriptors: divide(maxDescriptors()), answer: answer, warn: warn, awaitOthers: AwaitPoller, late: make(map[string][]syscall.RawConn)}
}

// Accept implements net.Listener.
func (l *limited) Accept() (net.Conn, error) {
	for {
		conn, err := l.Listener.Accept()
		socket, ok := conn.(syscall.Conn)
		if !ok {
			return conn, err
		}
		// A client that waits to be accepted makes more connections, and later drops all but one. Serving
		// the dropped ones would lengthen the wait, and so cause even more of them.
		if abandoned(socket) {
			_ = conn.Close()
			continue
		}
		if l.inBatch++; l.inBatch > acceptBatch {
			l.awaitOthers()
			l.inBatch = 1
		}
		if l.admits(conn, socket) {
			return conn, nil
		}
		l.refuse(conn)
	}
}

func (l *limited) admits(conn net.Conn, socket syscall.Conn) bool {
	raw, err := socket.SyscallConn()
	number := 0
	if err != nil || raw.Control(func(fd uintptr) { number = int(fd) }) != nil || number < l.shared {
		return true
	}
	if len(l.late) > 2*(l.reserved-l.shared) { // Most of these clients are gone.
		maps.DeleteFunc(l.late, func(_ string, conns []syscall.RawConn) bool { return !slices.ContainsFunc(conns, isOpen) })
	}
	client := Origin(conn)
	l.late[client] = slices.DeleteFunc(l.late[client], func(c syscall.RawConn) bool { return !isOpen(c) })
	if number >= l.reserved || len(l.late[client]) >= l.each {
		return false
	}
	l.late[client] = append(l.late[client], raw)
	return true
}

func isOpen(c syscall.RawConn) bool { return c.Control(func(uintptr) {}) == nil }

// refuse answers a connection, and closes it soon. If it were closed at once, the client would fail to
// send its request, and would not read the answer.
func (l *limited) refuse(conn net.Conn) {
	if time.Since(l.warned) >= warnPause {
		l.warned = time.Now()
		l.warn(fmt.Sprintf("too many open files: connections from %s are refused; stop that client, or raise the peer's limit of %d file descriptors", Origin(conn), l.limit))
	}
	_, _ = io.WriteString(conn, l.answer) // It fits into the empty buffer of the socket.
	time.AfterFunc(lastWords, func() { _ = conn.Close() })
	if l.refused = append(l.refused, conn); len(l.refused) > maxRefused {
		_ = l.refused[0].Close()
		l.refused = l.refused[1:]
	}
}

// Origin names the client at the other end of a connection, for limits: a process at a Unix socket,
// and otherwise an IP address. A user or a certificate would not do, since one may stand for a fleet.
func Origin(conn net.Conn) string {
	if conn == nil {
		return ""
	}
	if tcp, ok := conn.RemoteAddr().(*net.TCPAddr); ok {
		return tcp.IP.String()
	}
	if pid := processAt(conn); pid > 0 {
		return fmt.Sprint("process ", pid)
	}
	if uid, _, ok := UserOf(conn); ok {
		return fmt.Sprint("user ", uid)
	}
	return "this machine"
}
