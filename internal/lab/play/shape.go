package play

import "github.com/conchlock/conch/algo/raymond"

// Shape has the links that an algorithm uses. It is empty if that is all of them.
type Shape struct {
	Ring    bool  `json:"ring,omitempty"`    // each peer is linked to the next, and the last to the first
	Parents []int `json:"parents,omitempty"` // of each peer in a tree; the root is its own parent
}

func shapeOf(s Setup) Shape {
	switch s.Algorithm {
	case "token-ring":
		return Shape{Ring: true}
	case "raymond":
		return Shape{Parents: raymond.Binary(s.Peers)}
	case "raymond:line":
		return Shape{Parents: raymond.Line(s.Peers)}
	case "raymond:star":
		return Shape{Parents: raymond.Star(s.Peers)}
	}
	return Shape{}
}

// tokenOf returns the kind of the message that carries the right to enter, or "" if the
// algorithm has no token.
func tokenOf(algorithm string) string {
	switch algorithm {
	case "relay", "token-ring", "suzuki-kasami", "naimi-trehel":
		return "token"
	case "raymond", "raymond:line", "raymond:star":
		return "privilege"
	}
	return ""
}

// resting returns the name of the token if it rests at peer i, and otherwise "".
func (w *world) resting(i int) string {
	token := tokenOf(w.Algorithm)
	if token == "" || w.peers[i].condition == dead || !w.net.EntersAtOnce(i, 0) {
		return ""
	}
	return token
}
