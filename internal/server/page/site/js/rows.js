import { holders, hostsOf, isLead, ownLock } from "./cluster.js";
import { h } from "./dom.js";
import { count, duration, list } from "./words.js";
const uses = {
    failures: "Conch's count of a leader's failures",
    runners: "the runners of a crontab",
    check: "Conch's check of a crontab",
    alerts: "the lock of conch alerts",
};
export function lockRows(live, filtered) {
    const queue = (lock) => lock.waiters.length + lock.more;
    return live.locks
        .filter((lock) => !isLead(lock) && (filtered || !ownLock(live.view, lock.name)))
        .sort((a, b) => queue(b) - queue(a) || byName(a, b))
        .map((lock) => rowOf(lock, live, () => waitersCell(lock, "waiter", live)));
}
export function leaderRows(live) {
    const services = new Map(live.locks.filter(isLead).map((lock) => [lock.name, lock]));
    const failures = new Map();
    for (const lock of live.locks) {
        const own = ownLock(live.view, lock.name);
        if (own?.use === "failures" && lock.holder) {
            failures.set(own.of, holders(lock));
            services.set(own.of, live.locks.find((l) => l.name === own.of) ?? { name: own.of, waiters: [], more: 0 });
        }
    }
    return [...services.values()]
        .sort((a, b) => Number(failures.has(b.name)) - Number(failures.has(a.name)) || byName(a, b))
        .map((lock) => rowOf(lock, live, () => waitersCell(lock, "candidate"), failures.get(lock.name)));
}
function byName(a, b) {
    return a.name < b.name ? -1 : 1;
}
function rowOf(lock, live, waiters, failures = []) {
    return {
        name: lock.name,
        words: [callers(lock), lock.holder?.note, ...failures.map((f) => `failed ${f.label}`)].join(" "),
        head: () => lockButton(lock, live),
        cells: () => [[...holdersCell(lock, live), ...failuresLine(failures, live)], waiters()],
    };
}
function lockButton({ name }, live) {
    const own = ownLock(live.view, name);
    const button = h("button", { type: "button", "data-lock": name, "aria-pressed": String(name === live.lock) }, name);
    return own ? [button, h("small", {}, uses[own.use])] : [button];
}
function failuresLine(failures, live) {
    const [last] = [...failures].sort((a, b) => live.age(a.since) - live.age(b.since));
    if (!last) {
        return [];
    }
    const cause = h("small", {}, `${failures.length > 1 ? "the last " : ""}${duration(live.age(last.since))} ago: ${last.label ?? "no cause is known"}`);
    return [h("p", { class: "failures" }, badge(failures.length > 1 ? "bad" : "warn", count(failures.length, "recent failure")), cause)];
}
function callers(lock) {
    const reservation = lock.holder?.reservation;
    const reserved = reservation ? `reserved ${reservation.label ?? ""} ` : "";
    const lapsing = lock.lapsing ? `${lock.lapsing.peer} ${lock.lapsing.label ?? ""} ` : "";
    return reserved + lapsing + [...holders(lock), ...lock.waiters].map((c) => `${c.peer} ${c.label ?? ""} ${c.host ?? ""}`).join(" ");
}
function holdersCell(lock, live) {
    const all = holders(lock);
    if (all.length === 0) {
        const doubt = live.doubt(lock.name);
        return [badge("warn", lock.lent || lock.lapsing || doubt ? "unknown" : "nobody"), h("small", {}, live.explain(lock.name) || doubt)];
    }
    return [h("ul", { class: "holders" }, ...all.flatMap((holder) => [
            ...(holder.reservation ? [reservationLine(holder.reservation, live)] : []),
            ...(holder.reservation?.token === holder.token ? [] : [holderLine(holder, live)]),
        ]))];
}
function reservationLine({ label = "", since, until, token, ended }, live) {
    const facts = [`for ${duration(live.age(since))}`, `${duration(-live.age(until))} left`, `token ${token}`, ended && `cannot be renewed: ${ended}`].filter(Boolean);
    return h("li", {}, badge(ended ? "warn" : "busy", "reserved"), label, h("small", {}, facts.join(", ")));
}
function holderLine(holder, live) {
    const facts = [`for ${duration(live.age(holder.since))}`, share(holder), `token ${holder.token}`].filter(Boolean);
    const trouble = holder.silent ? "no peer confirms it now" : holder.ended ? "told to leave" : "";
    return h("li", {}, ...who(holder), ...(trouble ? [badge("warn", trouble)] : []), h("small", {}, facts.join(", ")), ...noteLine(holder));
}
export function noteLine(holder) {
    return holder?.note ? [h("small", { class: "leader-note" }, "Note: ", h("code", {}, holder.note))] : [];
}
export function who(caller) {
    const machine = caller.host ? [" on ", h("b", {}, caller.host)] : [];
    return [caller.label ?? "a client", ...machine, h("span", { class: "dim" }, ` through peer ${caller.peer} `)];
}
export function share(holder) {
    const [take, of] = holder.share?.split("/") ?? [];
    return of ? `${take} of ${count(Number(of), "slot")}` : take ? "shared" : "";
}
function waitersCell(lock, noun, live) {
    const hosts = hostsOf(lock.waiters);
    if (hosts.length === 0) {
        return [h("span", { class: "dim" }, "none")];
    }
    const where = `on ${list(hosts.length > 5 ? [...hosts.slice(0, 4), `${hosts.length - 4} more machines`] : hosts)}`;
    const longest = live ? `, for up to ${duration(Math.max(...lock.waiters.map((w) => live.age(w.since))))}` : "";
    return [count(lock.waiters.length + lock.more, noun), h("small", {}, where + longest)];
}
export function badge(tone, text) {
    return h("span", { class: `badge ${tone}` }, text);
}
