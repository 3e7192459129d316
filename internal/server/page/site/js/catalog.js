import { get, h } from "./dom.js";
export class Catalog {
    moments;
    allRules;
    rules = get("#rules");
    shown = "";
    constructor(store, moments, allRules) {
        this.moments = moments;
        this.allRules = allRules;
        get("#moments").replaceChildren(...moments.map((m) => card(m.id, m.title, m.text)));
        store.watch(() => {
            this.update(store.source?.algorithm ?? "");
            mark(store.story?.card);
        });
    }
    update(algorithm) {
        if (algorithm === this.shown) {
            return;
        }
        this.shown = algorithm;
        const family = algorithm.split(":")[0];
        this.rules.replaceChildren(...this.allRules.filter((r) => r.algorithm === family).map((r) => card(r.id, r.title, r.text)));
        get("#rules-of").textContent = algorithm;
    }
}
function card(id, title, text) {
    return h("li", {}, h("a", { href: `#${id}`, click: showRun }, h("b", {}, title), h("span", {}, text)));
}
function mark(id) {
    for (const link of document.querySelectorAll(".cards a")) {
        link.setAttribute("aria-current", String(link.hash === `#${id}`));
    }
}
function showRun() {
    get("#play").focus({ preventScroll: true });
    get("main").scrollIntoView();
}
