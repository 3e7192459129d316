package browser

import (
	"context"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/chromedp/cdproto/cdp"
	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

var rewrite = flag.Bool("rewrite", false, "take the pictures of the manual anew")

// keepsPictures reports whether go test was given -artifacts.
func keepsPictures() bool { return flag.Lookup("test.artifacts").Value.String() == "true" }

// TestDocs takes the picture of the playground in README.md.
func TestDocs(t *testing.T) {
	if !*rewrite {
		t.Skip("run it with -rewrite")
	}
	p := open(t, serve(t, "play", "--no-browser", "relay/5/3/rbdbadbddbcradacdbedebdaddabdaedcbddblbrcdcbdbcredcededlcdcddecdabdebrdddadde"), chromedp.EmulateViewport(1280, 900), like("light"))
	p.illustrate("play/playground.png", ".time", 14)
}

// TestDocsOfJobs takes the pictures in README.md and docs/operations.md.
func TestDocsOfJobs(t *testing.T) {
	if !*rewrite {
		t.Skip("run it with -rewrite")
	}
	o := withCrontab(t)
	o.illustrate("ui/overview.png", "#jobs", 11)
	o.follow("job/shop%2Fnightly-report")
	o.says("#runs", "no success")
	o.illustrate("ui/runs.png", "#runs tbody tr:nth-child(6)", 0)
}

// illustrate writes a picture for the manual, which ends at some pixels below an element.
func (p *tab) illustrate(file, last string, margin float64) {
	p.Helper()
	height := margin + value[float64](p, fmt.Sprintf(`document.querySelector(%q).getBoundingClientRect().bottom`, last))
	p.do(chromedp.EmulateViewport(1280, int64(height)))
	picture, err := chromedp.Run(p.ctx, chromedp.CaptureScreenshot())
	if err != nil {
		p.Fatal(err)
	}
	if err := os.WriteFile("../../../../docs/"+file, picture, 0o644); err != nil {
		p.Fatal(err)
	}
}

// TestPictures takes pictures in three widths and both colour schemes.
func TestPictures(t *testing.T) {
	if !keepsPictures() {
		t.Skip("run it with -artifacts")
	}
	for _, moment := range []string{"relay/5/7/rbdbadbdrbcrc", "tie@5", "with-maekawa-inquire"} {
		address := serve(t, "play", "--no-browser", moment)
		for _, width := range []int64{1280, 768, 390} {
			for _, scheme := range []string{"light", "dark"} {
				p := open(t, address, chromedp.EmulateViewport(width, 900), like(scheme))
				name, _, _ := strings.Cut(moment, "/")
				p.picture(fmt.Sprintf("%s-%d-%s.png", name, width, scheme))
			}
		}
	}
}

// picture keeps a picture of the page, if somebody wants to see it.
func (p *tab) picture(name string) {
	p.Helper()
	if !keepsPictures() {
		return
	}
	picture, err := chromedp.Run(p.ctx, chromedp.FullScreenshot(100))
	if err != nil {
		p.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(p.ArtifactDir(), name), picture, 0o644); err != nil {
		p.Fatal(err)
	}
}

// like makes the browser that of a person who likes a colour scheme, and no motion.
func like(scheme string) chromedp.Action[chromedp.Void] {
	return chromedp.Func(func(ctx context.Context, t *chromedp.Target) error {
		_, err := cdp.Call(ctx, t, emulation.SetEmulatedMedia, emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{
			{Name: "prefers-color-scheme", Value: scheme},
			{Name: "prefers-reduced-motion", Value: "reduce"},
		}})
		return err
	})
}
