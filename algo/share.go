package algo

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// Share is how much of a lock a hold takes: Take of its Of parts. The zero Share is the
// whole lock.
type Share struct{ Take, Of uint32 }

// Many is the Of of a lock that any number of holders can share, like readers.
const Many = math.MaxUint32

// MaxSharers is how many holders can share a lock at one time. Further ones wait.
const MaxSharers = 1000

// Whole reports whether the share leaves nothing for others.
func (s Share) Whole() bool { return s.Take >= s.Of }

// Agrees reports whether two shares can be of one lock: the whole lock agrees with any
// number of parts.
func (s Share) Agrees(t Share) bool { return s.Of == 0 || t.Of == 0 || s.Of == t.Of }

// Excludes reports whether two holds with these shares can never be inside together.
func (s Share) Excludes(t Share) bool {
	return s.Whole() || s.Of != t.Of || uint64(s.Take)+uint64(t.Take) > uint64(s.Of)
}

// String returns "2/3" for two of three parts, and "1" for one of any number.
func (s Share) String() string {
	take := strconv.FormatUint(uint64(s.Take), 10)
	if s.Of == Many {
		return take
	}
	return take + "/" + strconv.FormatUint(uint64(s.Of), 10)
}

// ParseShare reads what String returns for a share of at least one part.
func ParseShare(text string) (Share, error) {
	take, of, limited := strings.Cut(text, "/")
	if !limited {
		of = strconv.FormatUint(Many, 10)
	}
	n, err := strconv.ParseUint(take, 10, 32)
	m, errOf := strconv.ParseUint(of, 10, 32)
	if err != nil || errOf != nil || n < 1 || n > m {
		return Share{}, fmt.Errorf("%q is no share of a lock: write 1/3 for one of three parts", text)
	}
	return Share{Take: uint32(n), Of: uint32(m)}, nil
}

// Sharer is a holder that leaves room for others.
type Sharer struct {
	Number      Token // of its hold
	Peer        PeerName
	Incarnation Incarnation
	Share       Share
	Until       Instant // by this peer's clock: it may be inside until then, or longer if it has renewed elsewhere
}
