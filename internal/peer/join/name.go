package join

import (
	"cmp"
	"regexp"
	"strings"

	"github.com/conchlock/conch/algo"
)

// nameOrHost checks the name of a new member. Without one, it returns the host name.
func nameOrHost(name, host string) (string, error) {
	if name != "" {
		if err := algo.PeerName(name).Check(); err != nil {
			return "", refuse("Name", "%v", err)
		}
		return name, nil
	}
	name = strings.ToLower(host)
	if algo.PeerName(name).Check() == nil {
		return name, nil
	}
	similar := regexp.MustCompile(`[^a-z0-9]+`).ReplaceAllString(name, "-")
	similar = strings.Trim(similar[:min(len(similar), 63)], "-")
	return "", refuse("Name", "the host name %q cannot be this machine's name in the cluster, which has up to 63 letters and digits, "+
		"and dots or dashes between them: choose a name, as in --name %s", host, cmp.Or(similar, "web1"))
}
