package browser

import (
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"
)

// quiet is a run in which nothing has happened, of three peers.
const quiet = "ricart-agrawala/3/1/@0"

const (
	place = `document.querySelector("#place").textContent`
	menu  = `!document.querySelector("#menu").hidden`
)

func phase(peer, phase string) string {
	return `document.querySelector("[data-peer=` + peer + `]")?.classList.contains("` + phase + `")`
}

func TestSteps(t *testing.T) {
	t.Parallel()
	p := open(t, serve(t, "play", "--no-browser", quiet))
	p.click("#programs") // so that nobody else asks
	p.click(`[data-peer=a]`)
	p.click(`[data-step=ra]`)
	p.wait(phase("a", "waiting"))
	p.wait(`document.querySelectorAll("[data-message]").length == 2`)
	for range 4 {
		p.click("#step")
	}
	p.wait(phase("a", "inside") + ` && ` + place + ` == "5 / 5"`)
	p.click("#back")
	p.wait(phase("a", "waiting") + ` && ` + place + ` == "4 / 5"`)
	p.click("#start")
	p.wait(phase("a", "idle") + ` && ` + place + ` == "0 / 5"`)
	p.click("#play")
	p.wait(phase("a", "inside"))
	p.click("#play")
	// A link to this moment leads here again.
	p.click("#start")
	p.click("#step")
	p.wait(`location.hash.endsWith("@1")`)
	p.do(chromedp.Reload())
	p.wait(phase("a", "waiting") + ` && ` + place + `.startsWith("1 / ")`)
}

func TestFaults(t *testing.T) {
	t.Parallel()
	p := open(t, serve(t, "play", "--no-browser", "ricart-agrawala/2/1/ra"))
	p.do(chromedp.Evaluate[chromedp.Void](`document.querySelector(".touch").dispatchEvent(new MouseEvent("click", { bubbles: true }))`))
	p.click(`[data-step=Xab]`)
	p.click("#programs") // so that nobody asks
	p.wait(`document.querySelector(".link").classList.contains("cut")`)
	p.click("#step")
	p.wait(`document.querySelector("#notice").textContent.startsWith("Nothing more happens")`)
	p.click(`[data-peer=b]`)
	p.click(`[data-step=kb]`)
	p.wait(phase("b", "dead"))
	p.click(`[data-message]`)
	p.wait(menu + ` && document.querySelector("#menu").innerText.includes("it wants the section")`)
	p.picture("menu.png")
}

// What a link names is shown, and what it cannot name is said, as text.
func TestLinks(t *testing.T) {
	t.Parallel()
	address := serve(t, "play", "--no-browser", "tie")
	p := open(t, address)
	p.wait(phase("b", "waiting") + ` && ` + place + `.startsWith("2 / ")`)
	p.follow("maekawa/3/1/rarard")
	p.wait(place + ` == "1 / 1" && document.querySelector("#notice").textContent.includes("it waits already")`)
	p.follow("<img src=x onerror=alert(1)>")
	p.wait(`document.querySelector("#notice").textContent.includes("<img src=x")`)
}

// Thousands of messages do not swamp the page, and a step beyond their limit is refused in words.
func TestMessagesPileUp(t *testing.T) {
	t.Parallel()
	p := open(t, serve(t, "play", "--no-browser", "relay/9/1/"+strings.Repeat("raca", 500)))
	p.wait(place + ` == "501 / 501"`)
	if drawn := value[int](p, `document.querySelectorAll("[data-message], .flight").length`); drawn == 0 || drawn > 1000 {
		t.Errorf("%d messages are drawn", drawn)
	}
	p.click("#back")
	p.wait(place + ` == "500 / 501"`)
	p.click("#step")
	p.wait(place + ` == "501 / 501" && document.querySelector("#notice").textContent == ""`)
	p.click("#step")
	p.wait(`document.querySelector("#notice").textContent.includes("at most 4000 messages")`)
	p.picture("pile.png")
}

func TestRuleOff(t *testing.T) {
	t.Parallel()
	p := open(t, serve(t, "play", "--no-browser", quiet))
	p.click(`a[href="#ricart-agrawala-inside"]`)
	p.wait(`document.querySelector("#story").textContent.startsWith("This rule is switched off")`)
	p.do(chromedp.KeyEvent(kb.End))
	p.wait(`document.querySelector("#verdict").className == "broken" && document.querySelectorAll("#stage .inside").length == 2`)
	p.do(chromedp.KeyEvent(kb.ArrowLeft))
	p.wait(`document.querySelector("#verdict").className == "ok"`)
	p.click("#story a")
	p.wait(`document.querySelector("#story").textContent.startsWith("The rule is on")`)
}

func TestKeyboardAlone(t *testing.T) {
	t.Parallel()
	p := open(t, serve(t, "play", "--no-browser", quiet))
	p.do(chromedp.KeyEvent("b"))
	p.wait(phase("b", "waiting"))
	p.do(chromedp.KeyEvent(kb.ArrowLeft))
	p.wait(phase("b", "idle"))
	for value[string](p, `document.activeElement.dataset.peer ?? ""`) != "a" {
		p.do(chromedp.KeyEvent(kb.Tab))
	}
	p.do(chromedp.KeyEvent(kb.Enter))
	p.wait(menu + ` && document.activeElement.dataset.step == "ra"`)
	p.do(chromedp.KeyEvent(kb.Enter))
	p.wait(phase("a", "waiting") + ` && document.activeElement.dataset.peer == "a"`)
	p.do(chromedp.KeyEvent(kb.Enter), chromedp.KeyEvent(kb.Escape))
	p.wait(`document.querySelector("#menu").hidden && document.activeElement.dataset.peer == "a"`)
}
