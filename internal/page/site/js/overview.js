import { isLead } from "./cluster.js";
import { get, h, patch, still } from "./dom.js";
import { Live } from "./live.js";
import { jobRow, leaderRow, lockRow, urgency } from "./rows.js";
import { Table } from "./table.js";
import { count } from "./words.js";
export class Overview {
    store;
    filter = get("#filter");
    redraw = () => this.update();
    jobs = new Table("jobs", "No job has run with --every or --once.", this.redraw);
    leaders = new Table("leaders", "Nobody leads, or wants to.", this.redraw);
    locks = new Table("locks", "No lock is held or waited for.", this.redraw);
    constructor(store) {
        this.store = store;
        store.watch(this.redraw);
        this.filter.addEventListener("input", this.redraw);
        get("#overview").addEventListener("click", (e) => {
            const lock = e.target.dataset.lock;
            if (lock !== undefined && store.source instanceof Live) {
                store.source.choose(lock);
                get(".scene").scrollIntoView({ block: "nearest", behavior: still() ? "instant" : "smooth" });
            }
        });
    }
    update() {
        const live = this.store.source;
        document.documentElement.classList.toggle("live", live instanceof Live);
        if (!(live instanceof Live)) {
            return;
        }
        document.title = "Conch cluster";
        get("#overview").classList.toggle("stale", live.gone !== "");
        get("#circle small").textContent = live.lock && `and lock ${live.lock}`;
        const { tone, text, troubles } = health(live);
        const lines = troubles.map((line) => h("li", {}, line));
        patch(get("#health"), h("section", { id: "health", class: tone, role: "status" }, h("h2", {}, text), h("ul", {}, ...lines)));
        const words = this.filter.value.toLowerCase().split(/\s+/).filter(Boolean);
        const age = (time) => live.age(time);
        const unlisted = live.view?.more ? `At least ${count(live.view.more, "more lock is", "more locks are")} in use, and not listed.` : "";
        const incomplete = live.jobs?.incomplete ? `Jobs or runs may be missing: ${live.jobs.incomplete}.` : "";
        const jobs = [...(live.jobs?.jobs ?? [])].sort((a, b) => urgency(a) - urgency(b));
        const others = live.locks.filter((l) => !isLead(l));
        this.jobs.show(jobs.map((j) => jobRow(j, age)), words, live.lock, live.jobs ? incomplete : "Loading");
        this.leaders.show(live.locks.filter(isLead).map((l) => leaderRow(l, age)), words, live.lock, "");
        this.locks.show(others.map((l) => lockRow(l, age)), words, live.lock, unlisted);
    }
}
function health(live) {
    if (live.gone || !live.status) {
        return { tone: live.gone ? "bad" : "warn", text: live.gone || "Loading", troubles: live.gone && live.view ? ["What follows is the last known state."] : [] };
    }
    const { ready, text } = majority(live.status);
    const troubles = [];
    for (const link of live.status.links) {
        if (link.voter && !link.up) {
            troubles.push(`Voter ${link.name} is down: ${link.reason ?? "no contact"}.`);
        }
    }
    for (const warning of live.view?.warnings ?? []) {
        troubles.push(`Voter ${warning.peer}: ${warning.text}.`);
    }
    for (const state of ["overdue", "failing"]) {
        const n = live.jobs?.jobs?.filter((j) => j[state]).length ?? 0;
        if (n > 0) {
            troubles.push(`${count(n, "job is", "jobs are")} ${state}.`);
        }
    }
    return { tone: !ready ? "bad" : troubles.length > 0 ? "warn" : "good", text, troubles };
}
function majority(s) {
    let [up, all] = s.voter ? [1, 1] : [0, 0];
    for (const link of s.links) {
        up += Number(link.voter && link.up);
        all += Number(link.voter);
    }
    const needed = s.algorithm === "relay" ? Math.floor(all / 2) + 1 : all;
    const reached = `${up} of ${count(all, "voter")} ${up === 1 ? "is" : "are"} up`;
    return up >= needed
        ? { ready: true, text: `Locks can be acquired at ${s.name}: ${reached}.` }
        : { ready: false, text: `No lock can be acquired at ${s.name}: ${reached}, and ${needed} ${needed === 1 ? "is" : "are"} needed.` };
}
