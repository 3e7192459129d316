import type { Source } from "./source.js";
import type { Frame, Link, Peer } from "./types.js";
import { list, place } from "./words.js";

// What internal/page/live sends: the views are those of Go package view.

export interface Holder {
  peer: string;
  token: number;
  label?: string;
  since: string;
  deadline?: string;
  ended?: string;
  silent?: boolean;
}

export interface Lock {
  name: string;
  holder?: Holder;
  waiters: { peer: string; label?: string; waits_for?: string[] }[];
  more: number;
}

interface View {
  at: string;
  locks: Lock[] | null;
  silent: { peer: string; reason: string }[] | null;
}

interface Status {
  name: string;
  algorithm: string;
  links: { name: string; up: boolean; reason?: string }[];
}

interface News {
  source: number;
  view?: View;
  peer?: Status;
  gone?: string;
}

const kept = 2000; // frames

// Live is a running cluster, seen through one lock. Each change of that lock, of a link or of
// a peer is a frame.
export class Live implements Source {
  readonly kind = "live";
  frames: Frame[] = [];
  locks: Lock[] = [];
  gone = ""; // why nothing is known now
  algorithm = "";

  private at = 0; // the clock of the peer that was asked, when its view came
  private came = 0; // the clock of this machine then
  private silent = new Map<string, string>();
  private statuses: Status[] = [];
  private away: string[] = []; // by source: why it does not answer; empty if it does
  private conditions: Record<string, Peer["condition"]> = {};
  private readonly stream = new EventSource("api/live");
  private timer = setInterval(() => this.refresh(), 1000);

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
    this.away[n.source] = n.gone ?? "";
    const first = this.away.findIndex((why) => why === ""); // of those that answer, the one to believe
    this.gone = first < 0 ? `No answer: ${n.gone}. The page tries again.` : "";
    if (n.peer) {
      this.statuses[n.source] = n.peer;
      this.algorithm = n.peer.algorithm;
    }
    if (n.view && n.source === first) {
      this.locks = n.view.locks ?? [];
      this.silent = new Map((n.view.silent ?? []).map((p) => [p.peer, p.reason]));
      this.at = Date.parse(n.view.at);
      this.came = Date.now();
      this.lock ||= this.locks[0]?.name ?? "";
    }
    this.refresh();
  }

  // left is how many seconds a holder's lease still lasts.
  left(h: Holder): number | undefined {
    return h.deadline ? (Date.parse(h.deadline) - this.at - (Date.now() - this.came)) / 1000 : undefined;
  }

  // refresh brings the last frame up to date, or adds one if something has happened.
  private refresh(): void {
    const frame = this.frame();
    const last = this.frames[this.frames.length - 1];
    const news = last ? changes(last, frame, this.lock) : [];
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

  private frame(): Frame {
    const lock = this.locks.find((l) => l.name === this.lock);
    const names = new Set(this.silent.keys());
    for (const s of this.statuses.filter((s) => s)) {
      names.add(s.name);
      s.links.forEach((l) => names.add(l.name));
    }
    const sorted = [...names].sort();
    const peers = sorted.map((name) => this.peer(name, lock));
    const links: Link[] = this.statuses.flatMap((s) => s.links.filter((l) => !l.up).map((l) => ({ from: sorted.indexOf(s.name), to: sorted.indexOf(l.name), noticed: true })));
    const holder = lock?.holder;
    const can = this.steers ? peers.map((p, i) => abilities(this.conditions[p.name], String.fromCharCode(97 + i))).join(" ") : "";
    return {
      step: "", what: "The page watches this cluster.", actor: -1, peers, links, messages: [], entries: 0, counted: 0, upkeep: 0, can,
      verdict: { ok: this.gone === "", text: this.gone || (this.lock === "" ? "No lock is in use." : holder ? `${holder.peer} holds ${this.lock}.` : `Nobody holds ${this.lock}.`) },
    };
  }

  private peer(name: string, lock?: Lock): Peer {
    const reason = this.silent.get(name);
    const condition = this.conditions[name] === "paused" ? "paused" : reason === undefined ? "running" : "dead";
    const holder = lock?.holder;
    if (holder?.peer === name) {
      const left = this.left(holder);
      const until = left === undefined ? "" : ` Its lease ends in ${Math.max(0, left).toFixed(0)} s unless it is renewed.`;
      return { name, condition, phase: "inside", token: holder.token, lease: left, why: `It holds the lock${holder.label ? `: ${holder.label}` : ""}.${until}` };
    }
    const at = lock?.waiters.findIndex((w) => w.peer === name) ?? -1;
    const waiter = lock?.waiters[at];
    if (waiter) {
      const whom = waiter.waits_for?.length ? ` It waits for ${list(waiter.waits_for)}` : " It waits";
      return { name, condition, phase: "waiting", why: `${place(at + 1)} in the queue.${whom}${waiter.label ? `: ${waiter.label}` : ""}.` };
    }
    return { name, condition, phase: "idle", why: reason === undefined ? "It does not want the lock." : `It does not answer: ${reason}.` };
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

// has reports whether any peer holds the lock with a token. A hold keeps its token when it moves.
function has(frame: Frame, token: Peer["token"]): boolean {
  return frame.peers.some((p) => p.phase === "inside" && p.token === token);
}

// changes says what has happened between two frames.
function changes(a: Frame, b: Frame, lock: string): { peer: number; text: string }[] {
  const news: { peer: number; text: string }[] = [];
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
    if (p.phase === "inside" && (before.phase !== "inside" || before.token !== p.token)) {
      tell(has(a, p.token) ? `has taken over ${lock}, with the same token ${p.token}.` : `has got ${lock}, with token ${p.token}.`);
    } else if (before.phase === "inside" && p.phase !== "inside" && !has(b, before.token)) {
      tell(`no longer holds ${lock}.`);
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
