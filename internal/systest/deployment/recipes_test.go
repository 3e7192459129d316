package deployment

import (
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"text/template"
)

// root is the root of the repository.
const root = "../../.."

// recipes has blocks of code by their names.
type recipes map[string]string

var markedBlock = regexp.MustCompile("(?ms)^<!-- recipe ([a-z ]+) -->\n```[a-z]*\n(.*?)^```$")

// manualRecipes returns the blocks that follow a comment <!-- recipe NAME --> in any page of the manual.
func manualRecipes(t *testing.T) recipes {
	t.Helper()
	found := make(recipes)
	for name, page := range readFiles(t, filepath.Join(root, "docs"), ".md") {
		for _, block := range markedBlock.FindAllStringSubmatch(page, -1) {
			if found[block[1]] != "" {
				t.Fatalf("docs/%s has a second recipe %q", name, block[1])
			}
			found[block[1]] = block[2]
		}
	}

	// A request waits for 15 seconds: a busy machine needs less, and a lease lasts for at least 20 more.
	found.replace(t, "go request", "WithWait(time.Second)", "WithWait(15*time.Second)")
	found.replace(t, "python request", "wait=1)", "wait=15)")
	// The leader's job runs all the time, so that a second leader shows in the log.
	found.replace(t, "python scheduler", `"cron", minute="*"`, `"interval", seconds=0.06`)
	return found
}

func (r recipes) replace(t *testing.T, name, text, by string) {
	t.Helper()
	if !strings.Contains(r[name], text) {
		t.Fatalf("the manual has no recipe %q that contains %q", name, text)
	}
	r[name] = strings.Replace(r[name], text, by, 1)
}

// lockPerVersion has the unsafe recipes for a migration, in which each version has a lock of its own.
var lockPerVersion = recipes{
	"go migration": `
err := locks.Mutex("migrate/"+version).Do(ctx, migrate, conch.Once(version))
if errors.Is(err, conch.ErrDone) {
	return nil
}
return err`,
	"python migration": `
def migrate_at_start():
    try:
        with peers.lock(f"migrate/{version}", once=version) as hold:
            migrate(hold)
    except conch.Done:
        pass`,
	"entrypoint migration": `#!/bin/sh -e
conch lock "migrate/$SHOP_VERSION" --once "$SHOP_VERSION" -- ./manage.py migrate
exec "$@"`,
}

// writeShop fills the templates of a language with the recipes, and returns the directory of the result.
func (r recipes) writeShop(t *testing.T, language string) string {
	t.Helper()
	dir := t.TempDir()
	functions := template.FuncMap{"recipe": func(name string) string {
		if r[name] == "" {
			t.Errorf("the manual has no block after <!-- recipe %s -->", name)
		}
		return r[name]
	}}

	for name, text := range readFiles(t, filepath.Join("testdata", language), ".tmpl") {
		var filled strings.Builder
		check(t, template.Must(template.New(name).Funcs(functions).Parse(text)).Execute(&filled, nil))
		file := filepath.Join(dir, strings.TrimSuffix(name, ".tmpl"))
		check(t, os.MkdirAll(filepath.Dir(file), 0o700))
		check(t, os.WriteFile(file, []byte(filled.String()), 0o700))
	}
	return dir
}

// readFiles returns the texts of the files with an extension, by their paths below dir.
func readFiles(t *testing.T, dir, extension string) map[string]string {
	t.Helper()
	files, texts := os.DirFS(dir), make(map[string]string)
	check(t, fs.WalkDir(files, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != extension {
			return err
		}
		text, err := fs.ReadFile(files, name)
		texts[name] = strings.ReplaceAll(string(text), "\r\n", "\n")
		return err
	}))
	return texts
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Whoever moves a recipe learns from the quick tests if the deployment no longer finds it.
func TestManualHasTheRecipes(t *testing.T) {
	found := manualRecipes(t)
	found.writeShop(t, "go")
	found.writeShop(t, "python")
}
