import { get, h } from "./dom.js";
import type { Store } from "./store.js";
import type { Moment, Rule } from "./types.js";

// Catalog lists the prepared moments, and the rules that can be switched off.
export class Catalog {
  private readonly rules = get("#rules");
  private shown = "";

  constructor(store: Store, readonly moments: Moment[], readonly allRules: Rule[]) {
    get("#moments").replaceChildren(...moments.map((m) => card(m.id, m.title, m.text)));
    store.watch(() => {
      this.update(store.source?.algorithm ?? "");
      mark(store.story?.card);
    });
  }

  private update(algorithm: string): void {
    if (algorithm === this.shown) {
      return;
    }
    this.shown = algorithm;
    const family = algorithm.split(":")[0];
    this.rules.replaceChildren(...this.allRules.filter((r) => r.algorithm === family).map((r) => card(r.id, r.title, r.text)));
    get("#rules-of").textContent = algorithm;
  }
}

function card(id: string, title: string, text: string): HTMLElement {
  return h("li", {}, h("a", { href: `#${id}`, click: showRun }, h("b", {}, title), h("span", {}, text)));
}

// mark marks the card of the run that is shown.
function mark(id?: string): void {
  for (const link of document.querySelectorAll<HTMLAnchorElement>(".cards a")) {
    link.setAttribute("aria-current", String(link.hash === `#${id}`));
  }
}

// showRun takes the eye and the keyboard from the cards to the run.
function showRun(): void {
  get("#play").focus({ preventScroll: true });
  get("main").scrollIntoView();
}
