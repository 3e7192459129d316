import { copy } from "./advice.js";
import { isLead, type Link, type Lock } from "./cluster.js";
import { showLock } from "./detail.js";
import { get, h, patch, still } from "./dom.js";
import { showHealth } from "./health.js";
import { showHistory } from "./history.js";
import { jobRows, stateFilters } from "./jobs.js";
import type { Live } from "./live.js";
import { peerRows } from "./peers.js";
import { leaderRow, lockRow } from "./rows.js";
import { type Row, Table } from "./table.js";
import { capital, count } from "./words.js";

// Overview shows a running cluster to its operators: health, jobs, leaders, locks and peers, or the
// history of one job.
export class Overview {
  private readonly filter = get<HTMLInputElement>("#filter");
  private readonly redraw = (): void => this.update();
  private readonly jobs = new Table("jobs", "No job has run with conch cron, --schedule, --every or --once.", this.redraw);
  private readonly leaders = new Table("leaders", "Nobody leads, or wants to.", this.redraw);
  private readonly locks = new Table("locks", "No lock is held or waited for.", this.redraw);
  private readonly peers = new Table("members", "No peer has answered yet.", this.redraw);
  private readonly runs = new Table("runs", "No run is recorded.", this.redraw);
  private live?: Live;
  private job = ""; // whose history was shown last

  constructor() {
    this.filter.addEventListener("input", this.redraw);
    get("#overview").addEventListener("click", (e: Event): void => {
      const target = e.target as HTMLElement;
      const { lock, filter } = target.dataset;
      if (target.matches(".copy")) {
        void copy(target);
      } else if (filter !== undefined) {
        this.filter.value = this.filter.value === filter ? "" : filter;
        this.update();
      } else if (lock !== undefined) {
        this.live?.choose(lock);
        get("#lock").scrollIntoView({ block: "nearest", behavior: still() ? "instant" : "smooth" });
      }
    });
  }

  // show draws what is known now.
  show(live: Live): void {
    if (live.job !== this.job && live.job !== "") {
      scrollTo(0, 0);
    }
    this.job = live.job;
    this.live = live;
    this.update();
  }

  private update(): void {
    const live = this.live;
    if (!live) {
      return;
    }
    get("#overview").classList.toggle("stale", live.gone !== "");
    get("#overview").classList.toggle("of-job", live.job !== "");
    showHealth(live);
    showLock(live);
    if (live.job) {
      showHistory(live, this.runs);
    } else {
      this.showTables(live);
    }
  }

  private showTables(live: Live): void {
    const words = this.filter.value.toLowerCase().split(/\s+/).filter(Boolean);
    const unlisted = live.view?.more ? `At least ${count(live.view.more, "more lock is", "more locks are")} in use, and not listed.` : "";
    const unknown = live.unknown && `Locks may be held that are not shown: ${live.unknown}.`;
    const incomplete = live.jobs?.incomplete ? `Jobs or runs may be missing: ${live.view?.blocked || live.jobs.incomplete}.` : capital(live.jobs?.warning ?? "");
    patch(get("#states"), h("p", { id: "states" }, ...stateFilters(live.jobs?.jobs ?? [], words)));
    patch(get("#crontabs"), h("div", { id: "crontabs", class: "dim" }, ...live.crontabs.map((text: string): Node => h("p", {}, text))));
    const others = live.locks.filter((l: Lock): boolean => !isLead(l));
    this.jobs.show(jobRows(live, words.length > 0), words, live.jobs ? incomplete : "Loading");
    this.leaders.show(live.locks.filter(isLead).map((l: Lock): Row => leaderRow(l, live)), words, live.view ? unknown || unlisted : "Loading");
    this.locks.show(others.map((l: Lock): Row => lockRow(l, live)), words, live.view ? unknown || unlisted : "Loading");
    const alone = live.status?.links.length && live.status.links.every((l: Link): boolean => !l.up);
    this.peers.show(peerRows(live), words, alone ? "This peer reaches no other peer. It may be cut off while the others go on." : "");
  }
}
