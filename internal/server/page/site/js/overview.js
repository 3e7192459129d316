import { copy } from "./advice.js";
import { showLock } from "./detail.js";
import { get, h, patch } from "./dom.js";
import { keepingFocus } from "./focus.js";
import { showHealth } from "./health.js";
import { showHistory } from "./history.js";
import { jobRows, stateFilters } from "./jobs.js";
import { peerRows } from "./peers.js";
import { leaderRows, lockRows } from "./rows.js";
import { matches, Table, wordsOf } from "./table.js";
import { count, spelled } from "./words.js";
const sections = new Map([["jobs", "#jobs"], ["leaders", "#leaders"], ["locks", "#locks"], ["peers", "#members"]]);
export class Overview {
    filter = get("#filter");
    redraw = () => this.update();
    jobs = new Table("jobs", "No job has run from a crontab, or with a schedule or a key.", this.redraw);
    leaders = new Table("leaders", "Nobody leads, or wants to.", this.redraw);
    locks = new Table("locks", "No lock is held or waited for.", this.redraw);
    peers = new Table("members", "No peer has answered yet.", this.redraw);
    runs = new Table("runs", "No run is recorded.", this.redraw);
    live;
    job = "";
    section = "";
    position = 0;
    constructor() {
        this.filter.addEventListener("input", () => this.filterChanged());
        this.filter.addEventListener("keydown", (e) => {
            if (e.key === "Enter" && !e.isComposing && this.typedName) {
                this.openLock(this.typedName);
            }
        });
        get("#overview").addEventListener("click", (e) => this.click(e.target));
        addEventListener("keydown", (e) => {
            if (e.key === "Escape") {
                this.closeLock();
            }
        });
    }
    show(live) {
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
        }
        else if (before && !live.job) {
            scrollTo(0, this.position);
            focusOn("data-job", before);
        }
        if (live.section !== this.section && (live.jobs || live.jobsDoubt)) {
            this.section = live.section;
            const selector = sections.get(live.section);
            if (selector) {
                get(selector).scrollIntoView();
            }
        }
    }
    click(target) {
        const { lock, filter } = target.dataset;
        if (target.matches(".copy")) {
            void copy(target);
        }
        else if (target.matches(".close")) {
            this.closeLock();
        }
        else if (filter !== undefined) {
            this.filter.value = this.filter.value === filter ? "" : filter;
            this.filterChanged();
        }
        else if (lock !== undefined) {
            this.openLock(lock);
        }
    }
    get typedName() {
        return /(^|\s)is:/.test(this.filter.value) ? "" : spelled(this.filter.value).trim();
    }
    openLock(lock) {
        this.live?.choose(lock);
        get("#lock").focus({ preventScroll: true });
    }
    filterChanged() {
        const live = this.live;
        if (live?.lock && isClosable()) {
            const row = [...leaderRows(live), ...lockRows(live, true)].find((r) => r.name === live.lock);
            if (!matches(row ?? { name: live.lock, words: "" }, wordsOf(this.filter.value))) {
                live.choose("");
            }
        }
        this.update();
    }
    closeLock() {
        const lock = this.live?.lock;
        if (lock && isClosable()) {
            this.live?.choose("");
            focusOn("data-lock", lock);
        }
    }
    update() {
        const live = this.live;
        if (!live) {
            return;
        }
        get("#overview").classList.toggle("stale", live.outage !== undefined);
        get("#overview").classList.toggle("of-job", live.job !== "");
        keepingFocus(() => {
            showHealth(live);
            showLock(live, isClosable());
            if (live.job) {
                showHistory(live, this.runs);
            }
            else {
                this.showTables(live);
            }
        });
    }
    showTables(live) {
        const words = wordsOf(this.filter.value);
        const pending = live.outage ? "Not known." : "Loading";
        patch(get("#states"), h("p", { id: "states" }, ...stateFilters(live.jobs?.jobs ?? [], words, live)));
        const crontabs = (live.jobs?.crontabs ?? []).filter((text) => matches({ name: text, words: "" }, words));
        patch(get("#crontabs"), h("div", { id: "crontabs", class: "dim" }, ...crontabs.map((text) => h("p", {}, text))));
        get("#jobs").classList.toggle("old", live.jobs !== undefined && live.jobsDoubt !== "");
        this.jobs.show(jobRows(live, words.length > 0), words, live.jobs || live.jobsDoubt ? aboutJobs(live) : pending);
        const unlisted = live.view?.more ? `At least ${count(live.view.more, "more lock is", "more locks are")} in use, and not listed.` : "";
        const unknown = live.unknown && `Locks may be held that are not shown: ${live.unknown}.`;
        const missing = live.view ? unknown || unlisted : pending;
        this.leaders.show(leaderRows(live), words, missing, live.lock);
        this.locks.show(lockRows(live, words.length > 0), words, missing, live.lock);
        showLookup(this.typedName, live);
        const alone = live.status?.links.length && live.status.links.every((l) => !l.up);
        this.peers.show(peerRows(live), words, alone ? "This peer reaches no other peer. It may be cut off while the others go on." : "");
    }
}
function showLookup(name, live) {
    const hidden = name === "" || live.locks.some((l) => l.name === name);
    const button = h("button", { type: "button", "data-lock": name }, "Look up the lock ", h("b", {}, name));
    patch(get("#lookup"), h("p", { id: "lookup", hidden }, ...(hidden ? [] : [button])));
}
function aboutJobs({ jobs, jobsDoubt, view }) {
    if (jobs && jobsDoubt) {
        return `This is the last known list of jobs: ${view?.blocked || jobsDoubt}.`;
    }
    const doubt = jobsDoubt || jobs?.incomplete;
    return doubt ? `Jobs or runs may be missing: ${view?.blocked || doubt}.` : "";
}
function isClosable() {
    return !document.querySelector(".of-job, .demo");
}
function focusOn(attribute, name) {
    document.querySelector(`.listing [${attribute}="${CSS.escape(name)}"]`)?.focus({ preventScroll: true });
}
