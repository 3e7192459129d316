package browser

import (
	"os"
	"testing"

	"github.com/chromedp/chromedp"
)

// frames counts how many frames the browser draws in three seconds.
const frames = `new Promise((done) => {
	let n = 0;
	const end = performance.now() + 3000;
	const count = (now) => (n++, now < end ? requestAnimationFrame(count) : done(n / 3));
	requestAnimationFrame(count);
})`

// steps takes twenty steps, one after the other, and returns the median of the milliseconds
// until the page shows each of them.
const steps = `(async () => {
	const times = [];
	for (let i = 0; i < 20; i++) {
		const [begun, before] = [performance.now(), document.querySelector("#place").textContent];
		document.querySelector("#step").click();
		while (document.querySelector("#place").textContent == before) {
			await new Promise((go) => { const c = new MessageChannel(); c.port1.onmessage = go; c.port2.postMessage(0); });
		}
		times.push(performance.now() - begun);
	}
	return times.sort((a, b) => a - b)[10];
})()`

// TestSpeed prints how many frames a second the page draws while five peers play, beside how
// many it draws when nothing moves, and how long a step takes.
func TestSpeed(t *testing.T) {
	if os.Getenv("CONCH_TESTS") != "deep" {
		t.Skip("to run it, set CONCH_TESTS=deep")
	}
	p := open(t, serve(t, "play", "--no-browser", "relay/5/7/@0"), chromedp.EmulateViewport(1280, 900))
	run := func(script string) float64 {
		v, err := chromedp.Run(p.ctx, chromedp.Evaluate[float64](script, chromedp.EvalAwaitPromise))
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
	for range 3 {
		still := run(frames)
		p.click("#play")
		playing := run(frames)
		p.click("#play")
		t.Logf("%.0f frames/s while it plays, %.0f when nothing moves; a step takes %.1f ms", playing, still, run(steps))
	}
}
