import { type Holder, holders, type Jobs, type Lock, type News, peersOf, type Status, type View } from "./cluster.js";
import type { Source } from "./source.js";
import type { Frame, Link, Peer } from "./types.js";
import { list, place } from "./words.js";

const kept = 2000; // frames
const pause = 100; // News of so many milliseconds is drawn at once, so that a slow machine keeps up.

// Live is a running cluster, seen through one lock. Each change of that lock, of a link or of
// a peer is a frame.
export class Live implements Source {
  readonly kind = "live";
  frames: Frame[] = [];
  view?: View;
  jobs?: Jobs;
  status?: Status; // of the peer whose view this is
  gone = ""; // why nothing is known now
  algorithm = "";

  private at = 0; // the clock of the peer that was asked, when its view came
  private came = 0; // the clock of this machine then
  private held: Holder[] = []; // the holders in the last frame
  private silent = new Map<string, string>();
  private statuses: Status[] = [];
  private away: string[] = []; // by source: why it does not answer; empty if it does
  private conditions: Record<string, Peer["condition"]> = {};
  private readonly stream = new EventSource("api/live");
  private soon?: number; // the timer of the next refresh
  private timer = setInterval(() => this.refreshSoon(), 1000);

  // Changed is told how many frames were added at the end, and dropped at the start.
  constructor(public lock: string, private readonly steers: boolean, private readonly changed: (added: number, dropped: number) => void) {
    this.stream.onmessage = (e) => this.take(JSON.parse(e.data as string) as News);
    this.stream.onerror = () => {
      this.gone = "Nobody answers this page any more. It tries again.";
      this.refresh();
    };
    if (steers) {
      void this.steer("GET");
    }
  }

  close(): void {
    this.stream.close();
    clearInterval(this.timer);
    clearTimeout(this.soon);
  }

  get locks(): Lock[] {
    return this.view?.locks ?? [];
  }

  // unknown says why locks may be held that the view does not list. It is empty if there are none.
  get unknown(): string {
    return this.view ? this.view.incomplete ?? "" : "no peer has answered yet";
  }

  // doubt is like unknown, for the lock that is looked at.
  private doubt(lock?: Lock): string {
    if (lock?.lent) {
      return `${lock.lent.peer} may hold it, and does not answer`;
    }
    return this.unknown || (!lock && this.view?.more ? "too many locks are in use to list them all" : "");
  }

  address(): string {
    return `live/${encodeURIComponent(this.lock)}`;
  }

  // choose looks at another lock.
  choose(lock: string): void {
    this.lock = lock;
    this.frames = [];
    this.refresh();
  }

  private take(n: News): void {
    if (n.jobs) { // These come from a peer that does not answer, too, and say so.
      if (n.source === this.away.indexOf("")) {
        this.jobs = n.jobs;
        this.refreshSoon();
      }
      return;
    }
    this.away[n.source] = n.gone ?? "";
    const first = this.away.findIndex((why) => why === ""); // of those that answer, the one to believe
    this.gone = first < 0 ? `No answer: ${n.gone}. The page tries again.` : "";
    if (n.peer) {
      this.statuses[n.source] = n.peer;
      this.algorithm = n.peer.algorithm;
    }
    this.status = this.statuses[first];
    if (n.view && n.source === first) {
      this.view = n.view;
      this.silent = new Map((n.view.silent ?? []).map((p) => [p.peer, p.reason]));
      this.at = Date.parse(n.view.at);
      this.came = Date.now();
      this.lock ||= this.locks[0]?.name ?? "";
    }
    this.refreshSoon();
  }

  private refreshSoon(): void {
    this.soon ??= setTimeout(() => {
      this.soon = undefined;
      this.refresh();
    }, pause);
  }

  // age returns the seconds since a time, by the clock of the peer that was asked.
  age(time: string): number {
    return (this.at + (Date.now() - this.came) - Date.parse(time)) / 1000;
  }

  // refresh brings the last frame up to date, or adds one if something has happened.
  private refresh(): void {
    const lock = this.locks.find((l) => l.name === this.lock);
    const frame = this.frame(lock);
    const last = this.frames[this.frames.length - 1];
    const news = last ? changes(last, frame, this.lock, this.held, holders(lock), this.doubt(lock) !== "") : [];
    this.held = holders(lock);
    if (last && news.length === 0) {
      this.frames[this.frames.length - 1] = { ...frame, what: last.what, then: last.then, actor: last.actor };
      this.changed(0, 0);
      return;
    }
    if (news.length > 0) {
      frame.what = news[0].text;
      frame.actor = news[0].peer;
      frame.then = news.slice(1).map((n) => n.text);
    }
    this.frames.push(frame);
    const dropped = this.frames.length > kept ? kept / 2 : 0;
    this.frames.splice(0, dropped);
    this.changed(1, dropped);
  }

  private frame(lock?: Lock): Frame {
    const names = new Set(this.silent.keys());
    for (const s of this.statuses.filter((s) => s)) {
      names.add(s.name);
      s.links.forEach((l) => names.add(l.name));
    }
    const sorted = [...names].sort();
    const peers = sorted.map((name) => this.peer(name, lock));
    const links: Link[] = this.statuses.flatMap((s) => s.links.filter((l) => !l.up).map((l) => ({ from: sorted.indexOf(s.name), to: sorted.indexOf(l.name), noticed: true })));
    const can = this.steers ? peers.map((p, i) => abilities(this.conditions[p.name], String.fromCharCode(97 + i))).join(" ") : "";
    const doubt = this.doubt(lock);
    return {
      step: "", what: "The page watches this cluster.", actor: -1, peers, links, messages: [], entries: 0, counted: 0, upkeep: 0, can,
      verdict: { ok: this.gone === "", text: this.gone || holding(this.lock, lock, doubt, this.silent.size > 0), unsure: doubt !== "" && !lock?.holder },
    };
  }

  private peer(name: string, lock?: Lock): Peer {
    const reason = this.silent.get(name);
    const condition = this.conditions[name] === "paused" ? "paused" : reason === undefined ? "running" : "dead";
    const here = holders(lock).filter((h) => h.peer === name);
    const holder = here[0];
    if (holder) {
      const left = holder.deadline ? -this.age(holder.deadline) : undefined;
      const times = here.length > 1 ? ` ${here.length} times` : "";
      const labels = here.flatMap((h) => h.label ?? []).slice(0, 3).join("; ") + (here.length > 3 ? "; …" : "");
      const until = left === undefined ? "" : ` Its lease ends in ${Math.max(0, left).toFixed(0)} s unless it is renewed.`;
      return { name, condition, phase: "inside", token: holder.token, lease: left, why: `It holds the lock${times}${labels ? `: ${labels}` : ""}.${until}` };
    }
    const at = lock?.waiters.findIndex((w) => w.peer === name) ?? -1;
    const waiter = lock?.waiters[at];
    if (waiter) {
      const whom = waiter.waits_for?.length ? ` It waits for ${list(waiter.waits_for)}.` : "";
      return { name, condition, phase: "waiting", why: `${place(at + 1)} in the queue${waiter.label ? `: ${waiter.label}` : ""}.${whom}` };
    }
    return { name, condition, phase: "idle", why: reason !== undefined ? `It does not answer: ${reason}.` : lock || !this.view?.more ? "It does not want the lock." : "The lock is not listed." };
  }

  // act pauses, kills or starts a peer, where the page may do that.
  get act(): Source["act"] {
    return this.steers ? (_, step) => this.steer("POST", step) : undefined;
  }

  private async steer(method: string, step?: string): Promise<void> {
    const response = await fetch("api/steer", { method, body: step });
    if (!response.ok) {
      throw new Error((await response.text()).trim());
    }
    this.conditions = (await response.json()) as typeof this.conditions;
    this.refresh();
  }
}

// abilities lists what can be done to a peer whose process the page owns.
function abilities(condition: Peer["condition"] = "running", letter: string): string {
  const ops = { running: ["p", "k"], paused: ["q", "k"], dead: ["s"] }[condition];
  return ops.map((op) => op + letter).join(" ");
}

// holding says who holds a lock. Unknown is why it may have a holder that is not listed, and
// silent means that some peers do not answer.
function holding(name: string, lock: Lock | undefined, unknown: string, silent: boolean): string {
  const peers = peersOf(holders(lock));
  if (peers.length > 0) {
    return `${list(peers)} ${peers.length === 1 ? "holds" : "hold"} ${name}.`;
  }
  if (unknown) {
    return `Cannot tell whether ${name || "a lock"} is held: ${unknown}.`;
  }
  return `${name === "" ? "No lock is in use" : `Nobody holds ${name}`}${silent ? ", as far as is known" : ""}.`;
}

// changes says in whole sentences what has happened between two frames, whose lock had the
// holders was and are. A hold keeps its token when it moves. If there is doubt, a holder that is
// no longer listed may still be there.
function changes(a: Frame, b: Frame, lock: string, was: Holder[], are: Holder[], doubt: boolean): { peer: number; text: string }[] {
  const news: { peer: number; text: string }[] = [];
  const [then, now] = [was, are].map((all) => new Map(all.map((h) => [h.token, h.peer])));
  b.peers.forEach((p, peer) => {
    const before = a.peers.find((q) => q.name === p.name);
    const tell = (text: string): void => void news.push({ peer, text: `${p.name} ${text}` });
    if (!before) {
      tell("is there.");
      return;
    }
    if (before.condition !== p.condition) {
      tell({ running: "answers again.", paused: "is paused.", dead: "does not answer." }[p.condition]);
    }
    const got = are.filter((h) => h.peer === p.name && then.get(h.token) !== p.name);
    for (const { token } of got) {
      tell(then.has(token) ? `has taken over ${lock}, with the same token ${token}.` : `has got ${lock}, with token ${token}.`);
    }
    const ended = was.filter((h) => h.peer === p.name && !now.has(h.token));
    if (ended.length > 0 && doubt && p.condition === "dead") {
      tell(`may or may not hold ${lock} by now.`);
    } else if (ended.length > 0 && got.length === 0) {
      tell(p.phase === "inside" ? `no longer holds ${lock} with ${list(ended.map((h) => `token ${h.token}`))}.` : `no longer holds ${lock}.`);
    }
    if (p.phase === "waiting" && before.phase === "idle") {
      tell(`waits for ${lock}.`);
    }
  });
  if (a.verdict.ok !== b.verdict.ok) {
    news.push({ peer: -1, text: b.verdict.ok ? "The cluster answers again." : b.verdict.text });
  }
  return news;
}
