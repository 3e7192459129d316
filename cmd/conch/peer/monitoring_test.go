package peer

import (
	"net/http"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/conchlock/conch"
	"github.com/conchlock/conch/cmd/conch/conchtest"
)

// checkQueries demands that a peer, whose /metrics is body, has every series that a file names,
// with the labels that the file selects or groups by.
func checkQueries(t *testing.T, file, body string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	words := regexp.MustCompile(`\w+`)
	selectors := regexp.MustCompile(`(?:by \(([^)]*)\) [a-z_(]*)?\b(conch_\w+)(?:\{([^}]*)\})?`).FindAllStringSubmatch(strings.ReplaceAll(string(text), `\"`, `"`), -1)
	if len(selectors) == 0 {
		t.Errorf("%s names no metric", file)
	}
	for _, s := range selectors {
		series := strings.Join(regexp.MustCompile(`(?m)^`+s[2]+`[{ ].*$`).FindAllString(body, -1), "\n")
		if series == "" {
			t.Errorf("%s asks for %s, which a peer does not have", file, s[2])
			continue
		}
		wanted := words.FindAllString(s[1], -1)
		for _, label := range regexp.MustCompile(`(\w+)="[^"]*"`).FindAllStringSubmatch(s[3], -1) {
			if wanted = append(wanted, label[1]); label[1] == "kind" && !strings.Contains(series, label[0]) {
				t.Errorf("%s asks for %s{%s}, which a peer does not have", file, s[2], label[0])
			}
		}
		for _, label := range wanted {
			if !slices.Contains([]string{"job", "instance"}, label) && !strings.Contains(series, label+`="`) { // Prometheus adds these two.
				t.Errorf("%s asks for the label %s, which %s does not have", file, label, s[2])
			}
		}
	}
}

// A voter whose store cannot serve jobs stays ready, and says so in the answer and in a metric.
func TestReadyWarnsOfStore(t *testing.T) {
	t.Parallel()
	peers := threePeers(t) // The cluster is new, and c never comes.
	b, err := conch.Join(t.Context(), conch.Config{Name: "b", Peers: peers, TTL: time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	url, _ := adminPeer(t, peers, "--ttl", "1s")
	conchtest.Wait(t, "the warning", func() bool {
		code, body, _ := get(t, "GET", url+"/readyz")
		return code == http.StatusOK && strings.Contains(body, "; warning: its store is empty, so notes and jobs wait for voter c")
	})
	if _, body, _ := get(t, "GET", url+"/metrics"); !strings.Contains(body, `conch_store_trouble{kind="blank"} 1`) {
		t.Errorf("the metrics do not say so:\n%s", body)
	}
}
