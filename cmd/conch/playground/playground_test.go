package playground

import (
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/conchlock/conch/cmd/conch/conchtest"
	"github.com/conchlock/conch/cmd/conch/exit"
	"github.com/conchlock/conch/internal/server/page"
)

// Only whoever has the address that was printed gets an answer: not another site in the same
// browser, which sends its own origin, or reaches this machine by a name of its own.
func TestGuard(t *testing.T) {
	server := httptest.NewUnstartedServer(nil)
	address := server.Listener.Addr().String()
	secret, handler := guarded(address, page.Handler(page.Config{Engine: "http"}), playHandler())
	server.Config.Handler = handler
	server.Start()
	defer server.Close()
	for _, tt := range []struct {
		method, path, host, origin string
		code                       int
		says                       string
	}{
		{"GET", "/" + secret + "/", "", "", 200, "<title>Conch"},
		{"GET", "/" + secret + "/config.json", "", "", 200, `"engine":"http"`},
		{"POST", "/" + secret + "/api/play", "", "http://" + address, 200, `"word":"relay/3/1/ra"`},
		{"POST", "/" + secret + "/api/play", "localhost:9000", "http://localhost:9000", 200, `"word"`},
		{"GET", "/" + secret + "/", "[::1]:9000", "", 200, "<title>Conch"},
		{"GET", "/" + secret + "/", "127.0.0.1", "", 200, "<title>Conch"},
		{"POST", "/" + secret + "/api/play", "localhost:9000", "http://localhost:9001", 403, "cross-origin"},
		{"GET", "/" + secret + "/", "localhost.example.com:9000", "", 403, "This page is served at"},
		{"GET", "/", "", "", 404, "Open the address"},
		{"POST", "/api/play", "", "", 404, "Open the address"},
		{"POST", "/wrong/api/play", "", "", 404, "Open the address"},
		{"POST", "/" + secret + "/api/play", "", "http://example.com", 403, "cross-origin"},
		{"POST", "/" + secret + "/api/play", "example.com", "http://example.com", 403, "This page is served at"},
		{"GET", "/" + secret + "/", "example.com", "", 403, "This page is served at"},
	} {
		r, err := http.NewRequest(tt.method, server.URL+tt.path, strings.NewReader(`{"word":"relay/3/1/ra","from":1}`))
		if err != nil {
			t.Fatal(err)
		}
		r.Host = tt.host
		if tt.origin != "" {
			r.Header.Set("Origin", tt.origin)
		}
		answer, err := http.DefaultClient.Do(r)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(answer.Body)
		answer.Body.Close()
		if err != nil || answer.StatusCode != tt.code || !strings.Contains(string(body), tt.says) {
			t.Errorf("%s %s, host %q, origin %q: %d %.200s; want %d %s", tt.method, tt.path, tt.host, tt.origin, answer.StatusCode, body, tt.code, tt.says)
		}
	}
}

// What the page sends is bounded, and nonsense gets an answer.
func TestBadRequests(t *testing.T) {
	for body, want := range map[string]string{
		"":           "no request of the page",
		`{"word":1}`: "no request of the page",
		`{"word":"` + strings.Repeat("x", maxRequest) + `"}`: "too large",
		`{"word":"nonsense"}`:                                `"error":"a run is written`,
	} {
		w := httptest.NewRecorder()
		playHandler().ServeHTTP(w, httptest.NewRequest("POST", "/api/play", strings.NewReader(body)))
		if !strings.Contains(w.Body.String(), want) {
			t.Errorf("%.30s: %.200s; want %s", body, w.Body, want)
		}
	}
}

func TestBadUsage(t *testing.T) {
	root := &cobra.Command{Use: "conch"}
	root.AddCommand(Play(nil))
	conchtest.Refuses(t, root, "play nosuch", exit.Misused, `there is no moment "nosuch": name one of tie, `)
	conchtest.Refuses(t, root, "play relai/3/1/", exit.Misused, "did you mean relay?")
	conchtest.Refuses(t, root, "play --listen 8080", exit.Misused, "write HOST:PORT")
	conchtest.Refuses(t, root, "play --listen 0.0.0.0:0", exit.Misused, "use an address of the loopback interface")
	conchtest.Refuses(t, root, "play --site .", exit.Misused, "is not empty")
}

func TestLinkAsMoment(t *testing.T) {
	root := &cobra.Command{Use: "conch"}
	root.AddCommand(Play(nil))
	conchtest.Refuses(t, root, "play http://127.0.0.1:8080/secret/#nosuch@2", exit.Misused, `there is no moment "nosuch"`)

	for arg, want := range map[string]string{
		"relay/3/1/ra":                         "relay/3/1/ra",
		"#tie":                                 "tie",
		"https://example.org/conch/?embed#tie": "tie",
		"https://example.org/conch/":           "",
	} {
		if got := momentOf(arg); got != want {
			t.Errorf("%s: got %q, want %q", arg, got, want)
		}
	}
}

func TestSiteOutsideACloneLeavesNothing(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := writeSite(t.Context(), "public/conch"); err == nil {
		t.Fatal("the site was written outside a clone")
	}
	if files, err := os.ReadDir("."); err != nil || len(files) > 0 {
		t.Errorf("left behind: %v, %v", files, err)
	}
}

func TestKnownMoments(t *testing.T) {
	for _, moment := range []string{"", "tie", "tie@3", "raymond-on@1", "with-raymond-on", "raymond%3Astar/3/1/ra@0", "relay/3/1/ra!"} {
		if err := checkMoment(moment); err != nil {
			t.Errorf("%q: %v", moment, err)
		}
	}
}
