import { type Holder, holders, hostsOf, type Lock, type Reservation, type Waiter } from "./cluster.js";
import { h } from "./dom.js";
import type { Live } from "./live.js";
import type { Cell, Row } from "./table.js";
import { count, duration, list } from "./words.js";

// lockRow shows a lock with all its holders.
export function lockRow(lock: Lock, live: Live): Row {
  return { name: lock.name, head: (): Cell => lockButton(lock, live), words: callers(lock), cells: (): Cell[] => [holdersCell(lock, live), waitersCell(lock, "waiter", live)] };
}

// leaderRow shows who leads, and who would take over.
export function leaderRow(lock: Lock, live: Live): Row {
  return { name: lock.name, head: (): Cell => lockButton(lock, live), words: callers(lock), cells: (): Cell[] => [holdersCell(lock, live), waitersCell(lock, "candidate")] };
}

function lockButton({ name }: Lock, live: Live): Cell {
  return [h("button", { type: "button", "data-lock": name, "aria-pressed": String(name === live.lock) }, name)];
}

function callers(lock: Lock): string {
  const reservation = lock.holder?.reservation;
  const reserved = reservation ? `reserved ${reservation.label ?? ""} ` : "";
  const lapsing = lock.lapsing ? `${lock.lapsing.peer} ${lock.lapsing.label ?? ""} ` : "";
  return reserved + lapsing + [...holders(lock), ...lock.waiters].map((c: Holder | Waiter): string => `${c.peer} ${c.label ?? ""} ${c.host ?? ""}`).join(" ");
}

function holdersCell(lock: Lock, live: Live): Cell {
  const all = holders(lock);
  if (all.length === 0) {
    return [badge("warn", lock.lent || lock.lapsing || live.unknown ? "unknown" : "nobody"), h("small", {}, live.explain(lock.name))];
  }
  return [h("ul", { class: "holders" }, ...all.flatMap((holder: Holder): Node[] => [
    ...(holder.reservation ? [reservationLine(holder.reservation, live)] : []),
    ...(holder.reservation?.token === holder.token ? [] : [holderLine(holder, live)]),
  ]))];
}

function reservationLine({ label = "", since, until, token, ended }: Reservation, live: Live): Node {
  const facts = [`for ${duration(live.age(since))}`, `${duration(-live.age(until))} left`, `token ${token}`, ended && `cannot be renewed: ${ended}`].filter(Boolean);
  return h("li", {}, badge(ended ? "warn" : "busy", "reserved"), label, h("small", {}, facts.join(", ")));
}

function holderLine(holder: Holder, live: Live): Node {
  const facts = [`for ${duration(live.age(holder.since))}`, share(holder), `token ${holder.token}`].filter(Boolean);
  const trouble = holder.silent ? "its peer does not answer" : holder.ended ? "told to leave" : "";
  return h("li", {}, ...who(holder), ...(trouble ? [badge("warn", trouble)] : []), h("small", {}, facts.join(", ")));
}

// who names a holder or waiter, its machine and its peer.
export function who(caller: Holder | Waiter): Cell {
  const machine = caller.host ? [" on ", h("b", {}, caller.host)] : [];
  return [caller.label ?? "a client", ...machine, h("span", { class: "dim" }, ` through peer ${caller.peer} `)];
}

// share says how much of a lock a holder or waiter takes, unless that is all of it.
export function share(holder: Holder | Waiter): string {
  const [take, of] = holder.share?.split("/") ?? [];
  return of ? `${take} of ${count(Number(of), "slot")}` : take ? "shared" : "";
}

// waitersCell counts the waiters. With live it says how long the first has waited, too.
function waitersCell(lock: Lock, noun: string, live?: Live): Cell {
  const hosts = hostsOf(lock.waiters);
  if (hosts.length === 0) {
    return [h("span", { class: "dim" }, "none")];
  }
  const where = `on ${list(hosts.length > 5 ? [...hosts.slice(0, 4), `${hosts.length - 4} more machines`] : hosts)}`;
  const longest = live ? `, for up to ${duration(Math.max(...lock.waiters.map((w: Waiter): number => live.age(w.since))))}` : "";
  return [count(lock.waiters.length + lock.more, noun), h("small", {}, where + longest)];
}

// badge marks a state with a colour.
export function badge(tone: string, text: string): Node {
  return h("span", { class: `badge ${tone}` }, text);
}
