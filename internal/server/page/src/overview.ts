import { isLead, type Job, type Link, type Lock } from "./cluster.js";
import { showLock } from "./detail.js";
import { get, h, patch, still } from "./dom.js";
import type { Live } from "./live.js";
import { peerRows } from "./peers.js";
import { jobRow, leaderRow, lockRow, urgency } from "./rows.js";
import { type Row, Table } from "./table.js";
import { capital, count } from "./words.js";

// Banner is the first thing that the page says about a cluster.
interface Banner {
  tone: "good" | "warn" | "bad";
  text: string;
  troubles: string[];
}

// Overview shows a running cluster to its operators: health, jobs, leaders, locks and peers.
export class Overview {
  private readonly filter = get<HTMLInputElement>("#filter");
  private readonly redraw = (): void => this.update();
  private readonly jobs = new Table("jobs", "No job has run with --schedule, --every or --once.", this.redraw);
  private readonly leaders = new Table("leaders", "Nobody leads, or wants to.", this.redraw);
  private readonly locks = new Table("locks", "No lock is held or waited for.", this.redraw);
  private readonly peers = new Table("members", "No peer has answered yet.", this.redraw);
  private live?: Live;

  constructor() {
    this.filter.addEventListener("input", this.redraw);
    get("#overview").addEventListener("click", (e: Event): void => {
      const lock = (e.target as HTMLElement).dataset.lock;
      if (lock !== undefined) {
        this.live?.choose(lock);
        get("#lock").scrollIntoView({ block: "nearest", behavior: still() ? "instant" : "smooth" });
      }
    });
  }

  // show draws what is known now.
  show(live: Live): void {
    this.live = live;
    this.update();
  }

  private update(): void {
    const live = this.live;
    if (!live) {
      return;
    }
    get("#overview").classList.toggle("stale", live.gone !== "");
    const { tone, text, troubles } = health(live);
    const lines = troubles.map((line: string): Node => h("li", {}, line));
    patch(get("#health"), h("section", { id: "health", class: tone, role: "status" }, h("h2", {}, text), h("ul", {}, ...lines)));

    const words = this.filter.value.toLowerCase().split(/\s+/).filter(Boolean);
    const unlisted = live.view?.more ? `At least ${count(live.view.more, "more lock is", "more locks are")} in use, and not listed.` : "";
    const unknown = live.unknown && `Locks may be held that are not shown: ${live.unknown}.`;
    const incomplete = live.jobs?.incomplete ? `Jobs or runs may be missing: ${live.view?.blocked || live.jobs.incomplete}.` : capital(live.jobs?.warning ?? "");
    const jobs = [...(live.jobs?.jobs ?? [])].sort((a: Job, b: Job): number => urgency(a) - urgency(b));
    const others = live.locks.filter((l: Lock): boolean => !isLead(l));
    this.jobs.show(jobs.map((j: Job): Row => jobRow(j, live)), words, live.lock, live.jobs ? incomplete : "Loading");
    this.leaders.show(live.locks.filter(isLead).map((l: Lock): Row => leaderRow(l, live)), words, live.lock, live.view ? unknown || unlisted : "Loading");
    this.locks.show(others.map((l: Lock): Row => lockRow(l, live)), words, live.lock, live.view ? unknown || unlisted : "Loading");
    const alone = live.status?.links.length && live.status.links.every((l: Link): boolean => !l.up);
    this.peers.show(peerRows(live), words, "", alone ? "This peer reaches no other peer. It may be cut off while the others go on." : "");
    showLock(live);
  }
}

function health(live: Live): Banner {
  if (live.gone || !live.status) {
    return { tone: live.gone ? "bad" : "warn", text: live.gone || "Loading", troubles: live.gone && live.view ? ["What follows is the last known state."] : [] };
  }
  const { name, summary, health: { ready, reason, majority, voters, warnings } } = live.status;
  const text = ready ? `Locks can be acquired at ${name}: ${summary}.` : `Peer ${name} is not ready: ${summary}.`;
  const troubles: string[] = ready ? [] : [`${live.view?.blocked ? capital(live.view.blocked) : reason}.`];
  for (const voter of majority ? voters ?? [] : []) { // Without a majority, they are named already.
    if (!voter.votes && voter.name !== name) {
      troubles.push(voter.state === "down" ? `Voter ${voter.name} is down.` : `Voter ${voter.name} does not vote: ${voter.reason}.`);
    }
  }
  troubles.push(...(warnings ?? []).map((warning: string): string => `Warning: ${warning}.`));
  for (const warning of live.view?.warnings ?? []) {
    troubles.push(`Voter ${warning.peer}: ${warning.text}.`);
  }
  const jobs = live.jobs?.jobs ?? [];
  for (const [n, one, many] of [
    [jobs.filter((j: Job): boolean => j.state === "hung").length, "job hangs", "jobs hang"],
    [jobs.filter((j: Job): boolean => j.state === "overdue").length, "job is overdue", "jobs are overdue"],
    [jobs.filter((j: Job): boolean => j.state === "failed").length, "job has failed", "jobs have failed"],
    [jobs.filter((j: Job): boolean => j.pause?.overlong === true).length, "job has been paused for over a week", "jobs have been paused for over a week"],
  ] as const) {
    if (n > 0) {
      troubles.push(`${count(n, one, many)}.`);
    }
  }
  return { tone: !ready ? "bad" : troubles.length > 0 ? "warn" : "good", text, troubles };
}
