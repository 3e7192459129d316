package serf

import (
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	maxSaid    = 256         // things that are remembered as said
	maxUnsaid  = 64          // things that wait to be said
	noticeTime = time.Minute // in which at most so many things are said:
	maxNotices = 60          // whoever reaches the port can give reason for any number
)

// notices are warnings for people, each once. They are kept until the goroutine
// takes them that calls Self.Warn: whoever finds something wrong may hold locks.
type notices struct {
	wake chan struct{}

	mu     sync.Mutex
	said   map[string]bool
	order  []string // of said, oldest first
	queue  []string
	began  time.Time // the present noticeTime
	count  int       // of what was said in it
	hidden int       // and of what was not, as it was too much
}

func newNotices() *notices {
	return &notices{wake: make(chan struct{}, 1), said: make(map[string]bool)}
}

// once says something, unless it was said under that key.
func (n *notices) once(key, text string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.said[key] || len(n.queue) >= maxUnsaid || n.crowded(time.Now()) {
		return
	}
	if len(n.order) >= maxSaid {
		delete(n.said, n.order[0])
		n.order = n.order[1:]
	}
	n.said[key] = true
	n.order = append(n.order, key)
	n.queue = append(n.queue, text)
	hint(n.wake)
}

// crowded says that too much was said lately. N.mu is held.
func (n *notices) crowded(now time.Time) bool {
	if now.Sub(n.began) >= noticeTime {
		if n.hidden > 0 {
			n.queue = append(n.queue, fmt.Sprintf("%d more warnings were omitted", n.hidden))
		}
		n.began, n.count, n.hidden = now, 0, 0
	}
	if n.count >= maxNotices {
		n.hidden++
		return true
	}
	n.count++
	return false
}

// has says whether something was said under the key.
func (n *notices) has(key string) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.said[key]
}

// over says that what was said under the key is not so any more: if it comes back,
// it is said again.
func (n *notices) over(key string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if !n.said[key] {
		return
	}
	delete(n.said, key)
	n.order = slices.DeleteFunc(n.order, func(k string) bool { return k == key })
}

// take returns what is to be said.
func (n *notices) take() []string {
	n.mu.Lock()
	defer n.mu.Unlock()
	queue := n.queue
	n.queue = nil
	return queue
}

// lines is where the libraries log to. Two things are to be known from there alone: that
// keys differ, and that a peer does not answer by UDP. The rest is for those who write the
// libraries: what it tells of mends itself, or is said elsewhere.
type lines struct {
	said   *notices
	doubts chan<- string // peers that seem not to answer by UDP
}

// Write takes a line of a library.
func (l *lines) Write(line []byte) (int, error) {
	text := string(line)
	if _, after, found := strings.Cut(text, "Was able to connect to "); found {
		name, _, _ := strings.Cut(after, " ")
		select { // one late packet is no reason to alarm anybody
		case l.doubts <- name:
		default:
		}
	} else if from := origin(text); from != "" && isKeyTrouble(text) {
		l.said.once("key "+from, keyTrouble(from))
	}
	return len(line), nil
}

// isKeyTrouble says that an error of memberlist is about keys.
func isKeyTrouble(text string) bool {
	text = strings.ToLower(text)
	return strings.Contains(text, "decrypt") || strings.Contains(text, "encrypt")
}

func keyTrouble(from string) string {
	return "this peer cannot read the gossip from " + from + ", because the keys differ: " +
		"compare the keyrings (Source.Keyring, --keyring), or is that another cluster?"
}

// origin finds the address at the end of a line of memberlist, without the port,
// which is another for each connection. Empty: it has none.
func origin(line string) string {
	_, from, _ := strings.Cut(strings.TrimSpace(line), "from=")
	from, _, _ = strings.Cut(from, " ")
	host, _, _ := net.SplitHostPort(from)
	return host
}
