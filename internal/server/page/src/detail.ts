import type { Lock, Waiter } from "./cluster.js";
import { get, h, patch } from "./dom.js";
import { recentHolds } from "./holds.js";
import type { Live } from "./live.js";
import { noteLine, share, who } from "./rows.js";
import { duration, sentence } from "./words.js";

const listed = 20; // waiters

// showLock draws the chosen lock with its queue and its recent holds, and says what conch why says
// about it. The lock of a job is shown only while it is in use.
export function showLock(live: Live, closable: boolean): void {
  const lock = live.chosen;
  const waiters = lock?.waiters.slice(0, listed) ?? [];
  const more = lock ? lock.waiters.length + lock.more - waiters.length : 0;
  const hidden = live.job ? !lock : !live.lock;
  patch(get("#lock"), h("section", { id: "lock", class: "listing", "aria-label": "The chosen lock", tabindex: -1, hidden },
    h("div", { class: "title" }, h("h2", {}, `Lock ${live.lock}`), h("button", { type: "button", class: "close", hidden: !closable }, "Close")),
    h("div", { id: "why" }, ...sentences(live, lock).map((text: string): Node => h("p", {}, sentence(text, live.peerNames))), ...noteLine(lock?.holder)),
    h("p", { class: "note", hidden: waiters.length === 0 }, "Waiting, in this order as far as is known:"),
    h("ol", {}, ...waiters.map((w: Waiter): Node => waiterLine(w, live))),
    h("p", { class: "note", hidden: more === 0 }, `and ${more} more`),
    h("div", { id: "holds" }, ...(live.job ? [] : recentHolds(live))),
  ));
}

// sentences never call a lock free if the view may lack its holder.
function sentences(live: Live, lock?: Lock): string[] {
  const why = live.explain(live.lock);
  if (lock?.holder || lock?.lent || lock?.lapsing) {
    return [why];
  }
  const doubt = live.doubt(live.lock);
  const hasObstacle = Boolean(live.view?.blocked || lock?.waiters.length);
  const free = hasObstacle ? "cannot be acquired yet" : `not held${live.view?.silent?.length ? ", as far as is known" : ""}`;
  return [doubt ? `cannot tell whether ${live.lock} is held: ${doubt}` : free, why].filter(Boolean);
}

function waiterLine(w: Waiter, live: Live): Node {
  const facts = [`for ${duration(live.age(w.since))}`, share(w)].filter(Boolean);
  return h("li", {}, ...who(w), h("small", {}, facts.join(", ")));
}
