import { holders, peersOf } from "./cluster.js";
import { list, place } from "./words.js";
const kept = 2000;
const pause = 100;
export class Live {
    lock;
    steers;
    changed;
    kind = "live";
    frames = [];
    view;
    jobs;
    status;
    gone = "";
    algorithm = "";
    at = 0;
    came = 0;
    held = [];
    silent = new Map();
    statuses = [];
    away = [];
    conditions = {};
    stream = new EventSource("api/live");
    soon;
    timer = setInterval(() => this.refreshSoon(), 1000);
    constructor(lock, steers, changed) {
        this.lock = lock;
        this.steers = steers;
        this.changed = changed;
        this.stream.onmessage = (e) => this.take(JSON.parse(e.data));
        this.stream.onerror = () => {
            this.gone = "Nobody answers this page any more. It tries again.";
            this.refresh();
        };
        if (steers) {
            void this.steer("GET");
        }
    }
    close() {
        this.stream.close();
        clearInterval(this.timer);
        clearTimeout(this.soon);
    }
    get locks() {
        return this.view?.locks ?? [];
    }
    get unknown() {
        return this.view ? this.view.incomplete ?? "" : "no peer has answered yet";
    }
    doubt(lock) {
        if (lock?.lent) {
            return `${lock.lent.peer} may hold it, and does not answer`;
        }
        return this.unknown || (!lock && this.view?.more ? "too many locks are in use to list them all" : "");
    }
    address() {
        return `live/${encodeURIComponent(this.lock)}`;
    }
    choose(lock) {
        this.lock = lock;
        this.frames = [];
        this.refresh();
    }
    take(n) {
        if (n.jobs) {
            if (n.source === this.away.indexOf("")) {
                this.jobs = n.jobs;
                this.refreshSoon();
            }
            return;
        }
        this.away[n.source] = n.gone ?? "";
        const first = this.away.findIndex((why) => why === "");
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
    refreshSoon() {
        this.soon ??= setTimeout(() => {
            this.soon = undefined;
            this.refresh();
        }, pause);
    }
    age(time) {
        return (this.at + (Date.now() - this.came) - Date.parse(time)) / 1000;
    }
    refresh() {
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
    frame(lock) {
        const names = new Set(this.silent.keys());
        for (const s of this.statuses.filter((s) => s)) {
            names.add(s.name);
            s.links.forEach((l) => names.add(l.name));
        }
        const sorted = [...names].sort();
        const peers = sorted.map((name) => this.peer(name, lock));
        const links = this.statuses.flatMap((s) => s.links.filter((l) => !l.up).map((l) => ({ from: sorted.indexOf(s.name), to: sorted.indexOf(l.name), noticed: true })));
        const can = this.steers ? peers.map((p, i) => abilities(this.conditions[p.name], String.fromCharCode(97 + i))).join(" ") : "";
        const doubt = this.doubt(lock);
        return {
            step: "", what: "The page watches this cluster.", actor: -1, peers, links, messages: [], entries: 0, counted: 0, upkeep: 0, can,
            verdict: { ok: this.gone === "", text: this.gone || holding(this.lock, lock, doubt, this.silent.size > 0), unsure: doubt !== "" && !lock?.holder },
        };
    }
    peer(name, lock) {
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
    get act() {
        return this.steers ? (_, step) => this.steer("POST", step) : undefined;
    }
    async steer(method, step) {
        const response = await fetch("api/steer", { method, body: step });
        if (!response.ok) {
            throw new Error((await response.text()).trim());
        }
        this.conditions = (await response.json());
        this.refresh();
    }
}
function abilities(condition = "running", letter) {
    const ops = { running: ["p", "k"], paused: ["q", "k"], dead: ["s"] }[condition];
    return ops.map((op) => op + letter).join(" ");
}
function holding(name, lock, unknown, silent) {
    const peers = peersOf(holders(lock));
    if (peers.length > 0) {
        return `${list(peers)} ${peers.length === 1 ? "holds" : "hold"} ${name}.`;
    }
    if (unknown) {
        return `Cannot tell whether ${name || "a lock"} is held: ${unknown}.`;
    }
    return `${name === "" ? "No lock is in use" : `Nobody holds ${name}`}${silent ? ", as far as is known" : ""}.`;
}
function changes(a, b, lock, was, are, doubt) {
    const news = [];
    const [then, now] = [was, are].map((all) => new Map(all.map((h) => [h.token, h.peer])));
    b.peers.forEach((p, peer) => {
        const before = a.peers.find((q) => q.name === p.name);
        const tell = (text) => void news.push({ peer, text: `${p.name} ${text}` });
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
        }
        else if (ended.length > 0 && got.length === 0) {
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
