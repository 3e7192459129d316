import { copy } from "./advice.js";
import type { Link, Lock } from "./cluster.js";
import { showLock } from "./detail.js";
import { get, h, patch } from "./dom.js";
import { keepingFocus } from "./focus.js";
import { showHealth } from "./health.js";
import { showHistory } from "./history.js";
import { jobRows, stateFilters } from "./jobs.js";
import type { Live } from "./live.js";
import { peerRows } from "./peers.js";
import { leaderRows, lockRows } from "./rows.js";
import { matches, type Row, Table, wordsOf } from "./table.js";
import { count, spelled } from "./words.js";

// The sections that an address can name, with their selectors.
const sections = new Map([["jobs", "#jobs"], ["leaders", "#leaders"], ["locks", "#locks"], ["peers", "#members"]]);

// Overview shows a running cluster to its operators: health, jobs, leaders, locks and peers, or the
// history of one job.
export class Overview {
  private readonly filter = get<HTMLInputElement>("#filter");
  private readonly redraw = (): void => this.update();
  private readonly jobs = new Table("jobs", "No job has run from a crontab, or with a schedule or a key.", this.redraw);
  private readonly leaders = new Table("leaders", "Nobody leads, or wants to.", this.redraw);
  private readonly locks = new Table("locks", "No lock is held or waited for.", this.redraw);
  private readonly peers = new Table("members", "No peer has answered yet.", this.redraw);
  private readonly runs = new Table("runs", "No run is recorded.", this.redraw);
  private live?: Live;
  private job = ""; // whose history was shown last
  private section = ""; // the last one that was scrolled to
  private position = 0; // of the overview, while a job takes its place

  constructor() {
    this.filter.addEventListener("input", (): void => this.filterChanged());
    this.filter.addEventListener("keydown", (e: KeyboardEvent): void => {
      if (e.key === "Enter" && !e.isComposing && this.typedName) {
        this.openLock(this.typedName);
      }
    });
    get("#overview").addEventListener("click", (e: Event): void => this.click(e.target as HTMLElement));
    addEventListener("keydown", (e: KeyboardEvent): void => {
      if (e.key === "Escape") {
        this.closeLock();
      }
    });
  }

  // show draws what is known now.
  show(live: Live): void {
    const before = this.job;
    if (live.job && !before) {
      this.position = scrollY;
    }
    this.job = live.job;
    this.live = live;
    this.update();

    if (live.job && live.job !== before) {
      scrollTo(0, 0);
      get("#job").focus({ preventScroll: true });
    } else if (before && !live.job) {
      scrollTo(0, this.position);
      focusOn("data-job", before);
    }
    // The jobs come last, and move the other sections.
    if (live.section !== this.section && (live.jobs || live.jobsDoubt)) {
      this.section = live.section;
      const selector = sections.get(live.section);
      if (selector) {
        get(selector).scrollIntoView();
      }
    }
  }

  private click(target: HTMLElement): void {
    const { lock, filter } = target.dataset;
    if (target.matches(".copy")) {
      void copy(target);
    } else if (target.matches(".close")) {
      this.closeLock();
    } else if (filter !== undefined) {
      this.filter.value = this.filter.value === filter ? "" : filter;
      this.filterChanged();
    } else if (lock !== undefined) {
      this.openLock(lock);
    }
  }

  // typedName is the filter as the name of a lock. It is empty if the filter asks for a state.
  private get typedName(): string {
    return /(^|\s)is:/.test(this.filter.value) ? "" : spelled(this.filter.value).trim();
  }

  private openLock(lock: string): void {
    this.live?.choose(lock);
    get("#lock").focus({ preventScroll: true });
  }

  // filterChanged closes the panel of a lock that the filter hides.
  private filterChanged(): void {
    const live = this.live;
    if (live?.lock && isClosable()) {
      const row = [...leaderRows(live), ...lockRows(live, true)].find((r: Row): boolean => r.name === live.lock);
      if (!matches(row ?? { name: live.lock, words: "" }, wordsOf(this.filter.value))) {
        live.choose("");
      }
    }
    this.update();
  }

  private closeLock(): void {
    const lock = this.live?.lock;
    if (lock && isClosable()) {
      this.live?.choose("");
      focusOn("data-lock", lock);
    }
  }

  private update(): void {
    const live = this.live;
    if (!live) {
      return;
    }

    get("#overview").classList.toggle("stale", live.outage !== undefined);
    get("#overview").classList.toggle("of-job", live.job !== "");
    keepingFocus((): void => {
      showHealth(live);
      showLock(live, isClosable());
      if (live.job) {
        showHistory(live, this.runs);
      } else {
        this.showTables(live);
      }
    });
  }

  private showTables(live: Live): void {
    const words = wordsOf(this.filter.value);
    const pending = live.outage ? "Not known." : "Loading";

    patch(get("#states"), h("p", { id: "states" }, ...stateFilters(live.jobs?.jobs ?? [], words, live)));
    const crontabs = (live.jobs?.crontabs ?? []).filter((text: string): boolean => matches({ name: text, words: "" }, words));
    patch(get("#crontabs"), h("div", { id: "crontabs", class: "dim" }, ...crontabs.map((text: string): Node => h("p", {}, text))));
    get("#jobs").classList.toggle("old", live.jobs !== undefined && live.jobsDoubt !== "");
    this.jobs.show(jobRows(live, words.length > 0), words, live.jobs || live.jobsDoubt ? aboutJobs(live) : pending);

    const unlisted = live.view?.more ? `At least ${count(live.view.more, "more lock is", "more locks are")} in use, and not listed.` : "";
    const unknown = live.unknown && `Locks may be held that are not shown: ${live.unknown}.`;
    const missing = live.view ? unknown || unlisted : pending;
    this.leaders.show(leaderRows(live), words, missing, live.lock);
    this.locks.show(lockRows(live, words.length > 0), words, missing, live.lock);
    showLookup(this.typedName, live);

    const alone = live.status?.links.length && live.status.links.every((l: Link): boolean => !l.up);
    this.peers.show(peerRows(live), words, alone ? "This peer reaches no other peer. It may be cut off while the others go on." : "");
  }
}

// showLookup leads to the panel of a lock that has no row, because it is not in use or not listed.
function showLookup(name: string, live: Live): void {
  const hidden = name === "" || live.locks.some((l: Lock): boolean => l.name === name);
  const button = h("button", { type: "button", "data-lock": name }, "Look up the lock ", h("b", {}, name));
  patch(get("#lookup"), h("p", { id: "lookup", hidden }, ...(hidden ? [] : [button])));
}

// aboutJobs says why the list of jobs cannot be trusted, or returns "".
function aboutJobs({ jobs, jobsDoubt, view }: Live): string {
  if (jobs && jobsDoubt) {
    return `This is the last known list of jobs: ${view?.blocked || jobsDoubt}.`;
  }
  const doubt = jobsDoubt || jobs?.incomplete;
  return doubt ? `Jobs or runs may be missing: ${view?.blocked || doubt}.` : "";
}

// isClosable reports whether the panel of a lock can be closed. A job's screen and the demo always show one lock.
function isClosable(): boolean {
  return !document.querySelector(".of-job, .demo");
}

function focusOn(attribute: string, name: string): void {
  document.querySelector<HTMLElement>(`.listing [${attribute}="${CSS.escape(name)}"]`)?.focus({ preventScroll: true });
}
