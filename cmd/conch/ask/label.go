package ask

import (
	"fmt"
	"os"
	"os/user"
	"strconv"
	"strings"
	"unicode"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/internal/accounts"
)

// printable makes a label fit to be shown in one line at all peers. It is often made from a
// command or a file, and a line end in it is no reason to run nothing.
func printable(label string) string {
	return strings.TrimSpace(strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, strings.ToValidUTF8(label, "?")))
}

// ownLabel says who runs which program, as far as a label can hold it. All peers show
// it, so it has none of the program's arguments: there may be passwords among them.
func ownLabel(program string) string {
	text := printable(fmt.Sprintf("%s, process %d: %s", userAtHost(), os.Getpid(), program))
	for len(text) > conch.MaxLabel {
		text = strings.ToValidUTF8(text[:conch.MaxLabel], "")
	}
	return text
}

// userAtHost says who runs this.
func userAtHost() string {
	who := "somebody"
	if u, err := user.Current(); err == nil {
		who = u.Username
	} else if name := accounts.Name(accounts.User, strconv.Itoa(os.Getuid())); name != "" {
		who = name
	}
	host, _ := os.Hostname()
	return who + "@" + host
}
