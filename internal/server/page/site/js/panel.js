import { get, h } from "./dom.js";
import { count, standing } from "./words.js";
export class Panel {
    store;
    menu;
    what = get("#what");
    then = get("#then");
    verdict = get("#verdict");
    story = get("#story");
    notice = get("#notice");
    peers = get("#peers");
    cost = get("#cost");
    told;
    constructor(store, menu) {
        this.store = store;
        this.menu = menu;
        store.watch(() => this.update());
    }
    update() {
        const { frame, source } = this.store;
        this.notice.textContent = this.store.notice;
        this.notice.hidden = this.store.notice === "";
        const story = this.store.story;
        this.story.hidden = !story;
        if (story && story !== this.told) {
            const more = story.more ? [" ", h("a", { href: `#${story.more.address}` }, story.more.text)] : [];
            this.story.replaceChildren(story.text, ...more);
        }
        this.told = story;
        if (!frame || !source) {
            return;
        }
        this.what.textContent = frame.what;
        const actor = frame.peers[frame.actor]?.name ?? "";
        this.then.replaceChildren(...(frame.then ?? []).map((line) => (source.kind === "live" ? h("li", {}, line) : h("li", {}, h("b", {}, actor), ` ${line}`))));
        this.verdict.textContent = frame.verdict.text;
        this.verdict.className = frame.verdict.ok ? "ok" : "broken";
        this.drawPeers(frame);
        this.cost.replaceChildren(...(source.kind === "live" ? [] : costs(frame, source.cost).map((line) => h("li", {}, line))));
    }
    drawPeers(frame) {
        while (this.peers.children.length > frame.peers.length) {
            this.peers.lastElementChild?.remove();
        }
        frame.peers.forEach((p, i) => {
            let row = this.peers.children[i]?.firstElementChild;
            if (!row) {
                row = h("button", { type: "button", click: (e) => this.menu.peer(i, e.currentTarget) });
                this.peers.append(h("li", {}, row));
            }
            row.className = standing(p);
            row.replaceChildren(h("b", {}, p.name), h("span", {}, p.why));
        });
    }
}
function costs(f, cost) {
    const each = f.entries > 1 ? `, ${round(f.counted / f.entries)} for each` : "";
    const upkeep = f.upkeep > 0 ? `, and ${f.upkeep} more to keep leases alive` : "";
    const lines = [`This run: ${count(f.counted, "message")} for ${count(f.entries, "entry", "entries")}${each}${upkeep}.`];
    if (cost?.light && cost.heavy === cost.light) {
        lines.push(`In theory: ${round(cost.lightMean)} for each entry. That is ${cost.light}, for N peers.`);
    }
    else if (cost?.light) {
        lines.push(`In theory: about ${round(cost.lightMean)} messages for each entry, if nobody else wants the lock.`, `If everybody wants it: about ${round(cost.heavyMean)}.`);
    }
    return lines;
}
const round = (n) => String(Math.round(n * 10) / 10);
