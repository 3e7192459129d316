package browser

import (
	"encoding/json"
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

const isPlaying = `document.querySelector("#play").classList.contains("playing")`

// playground opens a moment in a window of some size, without animations.
func playground(t *testing.T, moment string, width, height int64) *tab {
	t.Helper()
	return open(t, serve(t, "play", "--no-browser", moment), chromedp.EmulateViewport(width, height), like("light"))
}

// atStep waits until a step is shown.
func (p *tab) atStep(step int) {
	p.Helper()
	p.wait(fmt.Sprintf(`%s.startsWith("%d / ")`, place, step))
}

// choose chooses an option as the pointer does, which leaves the focus on the list.
func (p *tab) choose(list, option string) {
	p.Helper()
	p.do(chromedp.Evaluate[chromedp.Void](fmt.Sprintf(`{
		const list = document.querySelector(%q);
		list.dispatchEvent(new PointerEvent("pointerdown", { bubbles: true }));
		list.focus();
		list.value = %q;
		list.dispatchEvent(new Event("change"));
	}`, list, option)))
}

// takeTimers stops the timers between the steps of a run. The page's function tick then runs those that are set.
func (p *tab) takeTimers() {
	p.Helper()
	p.do(chromedp.Evaluate[chromedp.Void](`{
		const real = setTimeout, due = [];
		window.timers = due;
		performance.now = () => 0; // so that a slow step does not shorten the pause after it
		window.setTimeout = (f, ms) => ms == 700 ? due.push(f) : real(f, ms); // the normal speed
		window.tick = () => due.splice(0).forEach((f) => f());
	}`))
}

func onScreen(selector string) string {
	return fmt.Sprintf(`((r) => r.top >= 0 && r.bottom <= innerHeight)(document.querySelector(%q).getBoundingClientRect())`, selector)
}

func TestMessagesBelongToTheirRun(t *testing.T) {
	t.Parallel()
	p := playground(t, "tie", 1280, 800)
	p.click(`a[href="#maekawa-circle"]`)
	p.atStep(3)
	p.click(`[data-message="2"]`)
	p.wait(menu)
	if got := p.text("#menu"); !strings.Contains(got, "request from b to c") || !strings.Contains(got, "quorum") {
		t.Errorf("the menu says %q", got)
	}
	p.click(`[data-step=dbc]`)
	p.wait(`document.querySelector("#what").textContent == "c receives request from b."`)
}

func TestCardShowsItsRun(t *testing.T) {
	t.Parallel()
	p := playground(t, quiet, 1280, 600)
	p.click(`a[href="#ricart-agrawala-owed"]`)
	p.wait(`document.querySelector("#story").textContent.includes("Press Play")`)
	p.wait(onScreen("#stage"))
	if got := value[string](p, `[...document.querySelectorAll(".cards [aria-current=true]")].map((a) => a.hash).join()`); got != "#ricart-agrawala-owed" {
		t.Errorf("the marked cards are %q", got)
	}
}

func TestKeysAfterTheMouse(t *testing.T) {
	t.Parallel()
	p := playground(t, "ricart-agrawala/3/1/rc", 1280, 800)
	p.click("#new")
	p.atStep(0)
	p.do(chromedp.KeyEvent("a"), chromedp.KeyEvent("b"))
	p.wait(phase("a", "waiting") + " && " + phase("b", "waiting"))
	p.do(chromedp.KeyEvent(" "))
	p.wait(isPlaying)

	p.do(chromedp.Evaluate[chromedp.Void](`history.back()`))
	p.wait(`location.hash == "#ricart-agrawala/3/1/rc" && ` + place + ` == "1 / 1"`)

	p.choose("#algorithm", "lamport")
	p.atStep(0)
	p.do(chromedp.KeyEvent(kb.ArrowRight))
	p.wait(place + ` == "1 / 1" && location.hash.startsWith("#lamport/3/")`)

	p.click("#programs")
	p.do(chromedp.KeyEvent(" "))
	p.wait(isPlaying + ` && !document.querySelector("#programs").checked`)
}

func TestSameStepsWithEachRule(t *testing.T) {
	t.Parallel()
	var rules []struct{ ID string }
	index, err := os.ReadFile("../site/rules/index.json")
	if err == nil {
		err = json.Unmarshal(index, &rules)
	}
	if err != nil || len(rules) == 0 {
		t.Fatal(rules, err)
	}

	p := playground(t, quiet, 1280, 800)
	for _, r := range rules {
		p.follow(r.ID)
		p.click(fmt.Sprintf(`#story a[href="#with-%s"]`, r.ID))
		p.wait(`document.querySelector("#story").textContent.startsWith("The rule is on")`)

		step, end, _ := strings.Cut(p.text("#place"), " / ")
		story, verdict := p.text("#story"), p.text("#verdict")
		t.Logf("%s: %s\n%q", r.ID, story, p.text(".now"))
		if step == "0" || step != end || !strings.Contains(story, "prevents the failure at step "+step+".") {
			t.Errorf("%s: step %s of %s: %s", r.ID, step, end, story)
		}
		if !strings.HasPrefix(verdict, "Safe") || p.text("#notice") != "" {
			t.Errorf("%s: %s %s", r.ID, verdict, p.text("#notice"))
		}
		if r.ID == "ricart-agrawala-names" && !strings.Contains(p.text("#then"), "holds back its reply") {
			t.Errorf("%s ends with %q", r.ID, p.text(".now"))
		}
	}
}

func TestStepButtonStaysInPlace(t *testing.T) {
	t.Parallel()
	for _, width := range []int64{1280, 768, 390} {
		p := playground(t, "paused-holder", width, 800)
		const top = `document.querySelector("#step").getBoundingClientRect().top + scrollY`
		was := value[float64](p, top)
		for step := 10; step <= 32; step++ {
			p.click("#step")
			p.atStep(step)
			if is := value[float64](p, top); is != was {
				t.Fatalf("%d pixels: the button moves from %v to %v at step %d", width, was, is, step)
			}
		}
	}
}

func TestRunWaitsForTheMenu(t *testing.T) {
	t.Parallel()
	p := playground(t, "tie", 1280, 800)
	p.takeTimers()
	p.click("#play")
	p.atStep(3)
	p.click(`[data-message="1"]`)
	for range 3 {
		p.wait(`timers.length == 1`)
		p.do(chromedp.Evaluate[chromedp.Void](`tick()`))
	}
	p.wait(`timers.length == 1`)
	if got := p.text("#place"); !strings.HasPrefix(got, "3 / ") {
		t.Fatalf("the run has gone on to %s", got)
	}

	p.click(`[data-step=dab]`)
	p.wait(place + ` == "4 / 4"`)
	p.do(chromedp.Evaluate[chromedp.Void](`tick()`))
	p.atStep(5)
}

func TestQuickPauseKeepsTheSpeed(t *testing.T) {
	t.Parallel()
	p := playground(t, "tie", 1280, 800)
	p.takeTimers()
	for range 3 { // Play, Pause, Play
		p.click("#play")
	}
	p.wait(`timers.length == 2`)
	p.do(chromedp.Evaluate[chromedp.Void](`tick()`))
	p.wait(`timers.length > 0`)
	if got := p.text("#place"); !strings.HasPrefix(got, "5 / ") {
		t.Errorf("two clicks on Play and one pause lead from step 2 to %s", got)
	}
}

func TestPlaygroundOnAPhone(t *testing.T) {
	t.Parallel()
	p := playground(t, "dead-holder@27", 390, 720)
	const clipped = `[...document.querySelectorAll("#stage text")].filter((text) => {
		const [r, stage] = [text, document.querySelector("#stage")].map((e) => e.getBoundingClientRect());
		return r.width > 0 && (r.left < stage.left || r.right > stage.right);
	}).map((text) => text.textContent).join()`
	p.wait(phase("b", "inside"))
	for _, part := range []string{"#stage", "#step", ".now"} {
		if !value[bool](p, onScreen(part)) {
			t.Errorf("%s is not on the screen", part)
		}
	}
	if got := value[string](p, clipped); got != "" {
		t.Errorf("the stage cuts off %q", got)
	}
}

func TestAddressLeadsToWhatIsShown(t *testing.T) {
	t.Parallel()
	p := playground(t, "tie", 1280, 800)
	p.click("#step")
	p.wait(`location.hash.endsWith("@3")`)
	p.do(chromedp.Reload())
	p.wait(`document.querySelector("#story").innerText.includes("Who goes first") && !document.querySelector("#story").hidden`)
	p.atStep(3)

	p.follow("relay/5/7/")
	p.atStep(0)
	p.choose("#speed", "60")
	p.click("#play")
	p.wait(isPlaying + ` && location.hash.length > 40`)
}

func TestMessagesDoNotOverlap(t *testing.T) {
	t.Parallel()
	const overlapping = `[...document.querySelectorAll(".letter rect")].map((e) => e.getBoundingClientRect()).some((a, i, all) =>
		all.slice(0, i).some((b) => a.left < b.right && b.left < a.right && a.top < b.bottom && b.top < a.bottom))`
	for _, width := range []int64{1280, 390} {
		p := playground(t, "ricart-agrawala/3/1/rarbrcdbcdcbdbcdcb@3", width, 800)
		for step := 4; step <= 7; step++ {
			p.click("#step")
			p.atStep(step)
			if value[bool](p, overlapping) {
				t.Errorf("%d pixels: messages overlap at step %d", width, step)
			}
		}
	}
}

// The level AA of the Web Content Accessibility Guidelines asks for 4.5 to 1.
func TestContrastOfTheVerdict(t *testing.T) {
	t.Parallel()
	const contrast = `{
		const linear = (c) => c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4;
		const light = (colour) => [0.2126, 0.7152, 0.0722].reduce((sum, w, i) => sum + w * linear(colour.match(/\d+/g)[i] / 255), 0.05);
		const style = getComputedStyle(document.querySelector("#verdict"));
		const ratio = light(style.color) / light(style.backgroundColor);
		Math.max(ratio, 1 / ratio)
	}`
	p := playground(t, quiet, 1280, 800)
	for _, scheme := range []string{"light", "dark"} {
		p.do(like(scheme))
		if got := value[float64](p, contrast); got < 4.5 {
			t.Errorf("%s: the contrast is %.1f to 1", scheme, got)
		}
	}
}
