package archtest

import (
	"io/fs"
	"maps"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// indexes names the book of each index. A page belongs to the book whose index links to it.
var indexes = map[string]string{
	"docs/README.md":           "manual",
	"docs/course.md":           "course",
	"docs/internals/README.md": "design",
}

// pageLink finds the words of a link to a page, and the page.
var pageLink = regexp.MustCompile(`\[([^\]]*)\]\(([\w./-]+\.md)[#)]`)

// library has the text of each page of the books, by its path.
type library map[string]string

// readLibrary reads the pages in docs, and that of the proof.
func readLibrary(t *testing.T, root fs.FS) library {
	t.Helper()
	pages := make(library)
	for _, dir := range []string{"docs", "proof"} {
		err := fs.WalkDir(root, dir, func(name string, _ fs.DirEntry, err error) error {
			if err != nil || path.Ext(name) != ".md" {
				return err
			}
			text, err := fs.ReadFile(root, name)
			pages[name] = string(text)
			return err
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return pages
}

// books returns the books that each page belongs to. An index belongs only to its own.
func (l library) books() map[string][]string {
	books := make(map[string][]string)
	for index, book := range indexes {
		books[index] = []string{book}
		for _, m := range pageLink.FindAllStringSubmatch(l[index], -1) {
			page := path.Join(path.Dir(index), m[2])
			_, isPage := l[page]
			if isPage && indexes[page] == "" && !slices.Contains(books[page], book) {
				books[page] = append(books[page], book)
			}
		}
	}
	return books
}

// misplaced returns the pages that are in no book, or in several.
func (l library) misplaced() []string {
	books := l.books()
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l)), func(page string) bool { return len(books[page]) == 1 })
}

// namesakes returns the pages whose file name another page has, too.
func (l library) namesakes() []string {
	count := make(map[string]int)
	for page := range l {
		count[path.Base(page)]++
	}
	delete(count, "README.md")
	return slices.DeleteFunc(slices.Sorted(maps.Keys(l)), func(page string) bool { return count[path.Base(page)] < 2 })
}

// unmarkedExits returns the links from the manual into another book whose words do not name that book.
func (l library) unmarkedExits() []string {
	var exits []string
	books := l.books()
	for _, page := range slices.Sorted(maps.Keys(l)) {
		if !slices.Contains(books[page], "manual") {
			continue
		}
		for _, m := range pageLink.FindAllStringSubmatch(l[page], -1) {
			there := books[path.Join(path.Dir(page), m[2])]
			leaves := len(there) == 1 && there[0] != "manual"
			if leaves && !strings.Contains(m[1], there[0]) {
				exits = append(exits, page+": "+m[1])
			}
		}
	}
	return exits
}

func TestEachPageIsInOneBook(t *testing.T) {
	t.Parallel()
	pages := readLibrary(t, os.DirFS("../.."))
	for _, page := range pages.misplaced() {
		t.Errorf("%s must be in the index of exactly one book, but is in those of %q", page, pages.books()[page])
	}
}

func TestNoTwoPagesHaveOneName(t *testing.T) {
	t.Parallel()
	if same := readLibrary(t, os.DirFS("../..")).namesakes(); len(same) > 0 {
		t.Errorf("these pages share their names; merge or rename them: %q", same)
	}
}

func TestLinksIntoAnotherBookSaySo(t *testing.T) {
	t.Parallel()
	for _, exit := range readLibrary(t, os.DirFS("../..")).unmarkedExits() {
		t.Errorf("%s: this link leaves the manual; remove it, or name the course or the design in its words", exit)
	}
}

func TestBooksBite(t *testing.T) {
	t.Parallel()
	const dir = "docs/" // kept apart, so that TestMentions does not look for these pages
	file := func(text string) *fstest.MapFile { return &fstest.MapFile{Data: []byte(text)} }
	pages := readLibrary(t, fstest.MapFS{
		dir + "README.md":           file("[a](a.md#top) [twice](twice.md) [the course](course.md)"),
		dir + "course.md":           file("[twice](twice.md)"),
		dir + "internals/README.md": file("[a](a.md) [proof](../../proof/README.md)"),
		dir + "a.md":                file("[why](internals/a.md#why) [the design's proof](../proof/README.md)"),
		dir + "internals/a.md":      file("[back](../a.md)"),
		dir + "never.md":            file(""),
		dir + "twice.md":            file(""),
		"proof/README.md":           file(""),
	})
	if got, want := pages.misplaced(), []string{dir + "never.md", dir + "twice.md"}; !slices.Equal(got, want) {
		t.Errorf("misplaced are %q, want %q", got, want)
	}
	if got, want := pages.namesakes(), []string{dir + "a.md", dir + "internals/a.md"}; !slices.Equal(got, want) {
		t.Errorf("namesakes are %q, want %q", got, want)
	}
	if got, want := pages.unmarkedExits(), []string{dir + "a.md: why"}; !slices.Equal(got, want) {
		t.Errorf("unmarked are %q, want %q", got, want)
	}
}

// Released programs name these pages in their messages, help, units, manifests and package
// documentation. Each must keep the heading of that topic, or a link that leads to it.
func TestReleasedNamesLeadToTheirTopics(t *testing.T) {
	t.Parallel()
	pages := readLibrary(t, os.DirFS("../.."))
	for page, topics := range map[string][]string{
		"docs/algorithms/README.md":  {"only-one-at-a-time"},
		"docs/certificates.md":       {"replace-the-ca"},
		"docs/clients.md":            {"connect-a-client"},
		"docs/containers.md":         {"build-the-images", "start-a-cluster-with-compose"},
		"docs/deploy.md":             {"deploy"},
		"docs/embed.md":              {"three-replicas-on-one-laptop"},
		"docs/fence.md":              {"fencing", "if-a-fence-refuses-every-write"},
		"docs/go.md":                 {"holds"},
		"docs/guarantees.md":         {"what-it-rests-on"},
		"docs/internals/protocol.md": {"../service.md#the-api", "../service.md#errors", "../service.md#names-of-errors", "frames"},
		"docs/jobs.md":               {"jobs"},
		"docs/kubernetes.md":         {"kubernetes"},
		"docs/leaders.md":            {"as-a-systemd-service"},
		"docs/leases.md":             {"steps-that-survive-an-outage"},
		"docs/python.md":             {"conch-in-python"},
		"docs/reference.md":          {"limits", "json"},
		"docs/reference/access.md":   {"addresses"},
		"docs/reference/cluster.md":  {"the-ttl"},
		"docs/reference/history.md":  {"the-history-of-holds"},
		"docs/reference/metrics.md":  {"the-metrics", "a-lock-for-each-customer"},
		"docs/repair/disks.md":       {"an-old-copy-was-restored", "most-voters-were-reverted"},
		"docs/security.md":           {"say-who-may-do-what"},
		"docs/study.md":              {"three-terminals"},
		"docs/upgrade.md":            {"upgrade-conch"},
		"docs/without-init.md":       {"lists-of-peers", "change-the-voters-by-hand", "older-manifests"},
	} {
		for _, topic := range topics {
			if !anchors(pages[page])[topic] && !slices.Contains(links(pages[page]), topic) {
				t.Errorf("%s no longer leads to %s", page, topic)
			}
		}
	}
}
