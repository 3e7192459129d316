package browser

import (
	"fmt"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// middleOf is a function in the page that returns the middle of an element.
const middleOf = `((e) => (({ x, y, width, height }) => ({ x: x + width / 2, y: y + height / 2 }))(e.getBoundingClientRect()))`

// linksShown lists the links that can be seen, as in "ab bc".
const linksShown = `[...document.querySelectorAll(".link")].filter((g) => getComputedStyle(g).display != "none")
	.map((g) => g.ariaLabel?.match(/\b[a-i]\b/g).join("")).join(" ")`

// show follows a link, and waits until its step is shown.
func (p *tab) show(run string, step int) {
	p.Helper()
	p.follow(quiet)
	p.wait(`document.querySelector("#algorithm").value == "ricart-agrawala" && ` + place + ` == "0 / 0"`)
	p.follow(fmt.Sprintf("%s@%d", run, step))
	p.wait(`document.querySelector("#algorithm").value != "ricart-agrawala"`)
	p.atStep(step)
}

func TestStageShowsShapeAndToken(t *testing.T) {
	t.Parallel()
	p := playground(t, quiet, 1280, 800)
	for _, tt := range []struct {
		run          string
		step         int
		links, rests string
	}{
		{"ring", 6, "ab ae bc cd de", "c"},
		{"raymond/5/1/", 0, "ab ac bd be", "a"},
		{"raymond:line/4/1/", 0, "ab bc cd", "a"},
		{"raymond:star/4/1/rbdbadablb", 4, "ab ac ad", "b"},
		{"raymond/3/1/kbsbmbc", 3, "ab ac bc", "a"},
		{"lamport/3/1/", 0, "ab ac bc", ""},
	} {
		p.show(tt.run, tt.step)
		links := value[string](p, linksShown)
		rests := value[string](p, `[...document.querySelectorAll(".peer:has(.rests)")].map((g) => g.dataset.peer).join()`)
		if links != tt.links || rests != tt.rests {
			t.Errorf("%s has the links %q and a token at %q, want %q and %q", tt.run, links, rests, tt.links, tt.rests)
		}
	}
}

func TestMessagesPointToTheirReceiver(t *testing.T) {
	t.Parallel()
	const pointing = `[...document.querySelectorAll(".letter")].filter((g) => {
		const receiver = document.querySelector("[data-peer=" + g.ariaLabel.match(/ to (\w)/)[1] + "] .body");
		const [head, body, to] = [g.querySelector(".head") ?? g, g.querySelector("rect"), receiver].map(` + middleOf + `);
		return Math.hypot(to.x - head.x, to.y - head.y) < Math.hypot(to.x - body.x, to.y - body.y) - 5;
	}).length`
	for _, width := range []int64{1280, 390} {
		p := playground(t, "tie", width, 800)
		if got := value[int](p, pointing); got != 4 {
			t.Errorf("%d pixels: %d of 4 messages point to their receiver", width, got)
		}
	}
}

func TestCaptionsAreClearOfPeers(t *testing.T) {
	t.Parallel()
	const covered = `[...document.querySelectorAll(".peer .caption")].filter((caption) => {
		const r = caption.getBoundingClientRect();
		return [...document.querySelectorAll(".peer .body")].some((body) => {
			const { x, y } = ` + middleOf + `(body);
			return Math.hypot(Math.max(r.left - x, 0, x - r.right), Math.max(r.top - y, 0, y - r.bottom)) < body.r.baseVal.value - 1;
		});
	}).map((caption) => caption.parentNode.dataset.peer).join()`
	p := playground(t, quiet, 390, 720)
	for run, step := range map[string]int{"relay/9/1/": 0, "raymond/9/1/": 0, "suzuki-kasami/9/1/rcdcadac": 3, "suzuki-kasami/9/1/rhdhadahlh": 4} {
		p.show(run, step)
		if got := value[string](p, covered); got != "" {
			t.Errorf("%s: peers cover the captions of %s", run, got)
		}
	}
}

func TestKeyboardCutsALink(t *testing.T) {
	t.Parallel()
	const focused = `document.activeElement.ariaLabel ?? ""`
	p := playground(t, quiet, 1280, 800)
	for tabs := 0; value[string](p, focused) != "Link between a and c"; tabs++ {
		if tabs == 20 {
			t.Fatal("Tab does not reach the link")
		}
		p.do(chromedp.KeyEvent(kb.Tab))
	}

	p.do(chromedp.KeyEvent(kb.Enter))
	p.wait(menu + ` && document.activeElement.dataset.step == "Xac"`)
	p.do(chromedp.KeyEvent(kb.Enter))
	p.wait(`document.activeElement.ariaLabel == "Link between a and c, cut"`)
}

func TestRunSaysWhatBlocksIt(t *testing.T) {
	t.Parallel()
	p := playground(t, "ricart-agrawala/2/1/rakb", 1280, 800)
	p.click("#programs")
	p.click("#step")
	p.wait(`document.querySelector("#notice").textContent != ""`)
	if got := p.text("#notice"); got != "Nothing more happens by itself. Start b again." {
		t.Errorf("the notice is %q", got)
	}
}

func TestQuestionOutlastsAStepByHand(t *testing.T) {
	t.Parallel()
	p := playground(t, "tie", 1280, 800)
	p.click(`[data-message="1"]`)
	p.click(`[data-step=dab]`)
	p.wait(`location.hash == "#ricart-agrawala/3/1/rarbdab"`)
	p.click("#step")
	p.atStep(4)
	if value[bool](p, `document.querySelector("#story").hidden`) {
		t.Fatal("the question is gone")
	}

	// A run that departs before the question's step is about something else.
	p.click("#start")
	p.do(chromedp.KeyEvent("c"))
	p.wait(phase("c", "waiting") + ` && document.querySelector("#story").hidden`)
}

func TestTwoKeysBeforeTheEngineAnswers(t *testing.T) {
	t.Parallel()
	p := playground(t, quiet, 1280, 800)
	p.do(chromedp.Evaluate[chromedp.Void](`for (const key of "aa") document.body.dispatchEvent(new KeyboardEvent("keydown", { key, bubbles: true }))`))
	p.wait(place + ` == "2 / 2" || document.querySelector("#notice").textContent != ""`)
	if got := p.text("#notice") + p.text("#what"); got != "a gives up its request." {
		t.Errorf("the page says %q", got)
	}
}
