import { get, h } from "./dom.js";
import type { Menu } from "./menu.js";
import type { Store, Story } from "./store.js";
import type { Cost, Frame } from "./types.js";
import { count, standing } from "./words.js";

// Panel says in words what the stage shows: what has just happened, the verdict, and where
// each peer stands.
export class Panel {
  private readonly what = get("#what");
  private readonly then = get("#then");
  private readonly verdict = get("#verdict");
  private readonly story = get("#story");
  private readonly notice = get("#notice");
  private readonly peers = get("#peers");
  private readonly cost = get("#cost");

  private told?: Story;

  constructor(private readonly store: Store, private readonly menu: Menu) {
    store.watch(() => this.update());
  }

  private update(): void {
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

  private drawPeers(frame: Frame): void {
    while (this.peers.children.length > frame.peers.length) {
      this.peers.lastElementChild?.remove();
    }
    frame.peers.forEach((p, i) => {
      let row = this.peers.children[i]?.firstElementChild as HTMLButtonElement | undefined;
      if (!row) {
        row = h("button", { type: "button", click: (e) => this.menu.peer(i, e.currentTarget as HTMLElement) });
        this.peers.append(h("li", {}, row));
      }
      row.className = standing(p);
      row.replaceChildren(h("b", {}, p.name), h("span", {}, p.why));
    });
  }
}

// costs compares the messages so far with what the paper says.
function costs(f: Frame, cost?: Cost): string[] {
  const each = f.entries > 1 ? `, ${round(f.counted / f.entries)} for each` : "";
  const upkeep = f.upkeep > 0 ? `, and ${f.upkeep} more to keep leases alive` : "";
  const lines = [`This run: ${count(f.counted, "message")} for ${count(f.entries, "entry", "entries")}${each}${upkeep}.`];
  if (cost?.light && cost.heavy === cost.light) {
    lines.push(`In theory: ${round(cost.lightMean)} for each entry. That is ${cost.light}, for N peers.`);
  } else if (cost?.light) {
    lines.push(
      `In theory: about ${round(cost.lightMean)} messages for each entry, if nobody else wants the lock.`,
      `If everybody wants it: about ${round(cost.heavyMean)}.`,
    );
  }
  return lines;
}

const round = (n: number): string => String(Math.round(n * 10) / 10);
