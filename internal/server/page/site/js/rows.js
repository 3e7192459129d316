import { holders, hostsOf } from "./cluster.js";
import { h } from "./dom.js";
import { count, duration, list } from "./words.js";
export function lockRow(lock, live) {
    return { name: lock.name, head: () => lockButton(lock, live), words: callers(lock), cells: () => [holdersCell(lock, live), waitersCell(lock, "waiter", live)] };
}
export function leaderRow(lock, live) {
    return { name: lock.name, head: () => lockButton(lock, live), words: callers(lock), cells: () => [holdersCell(lock, live), waitersCell(lock, "candidate")] };
}
function lockButton({ name }, live) {
    return [h("button", { type: "button", "data-lock": name, "aria-pressed": String(name === live.lock) }, name)];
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
        return [badge("warn", lock.lent || lock.lapsing || live.unknown ? "unknown" : "nobody"), h("small", {}, live.explain(lock.name))];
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
    const trouble = holder.silent ? "its peer does not answer" : holder.ended ? "told to leave" : "";
    return h("li", {}, ...who(holder), ...(trouble ? [badge("warn", trouble)] : []), h("small", {}, facts.join(", ")));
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
