import { type Holder, holders, hostsOf, isLead, type Lock, type OwnLock, ownLock, type Reservation, type Waiter } from "./cluster.js";
import { h } from "./dom.js";
import type { Live } from "./live.js";
import type { Cell, Row } from "./table.js";
import { count, duration, list } from "./words.js";

// What the table says below the name of one of Conch's own locks.
const uses: Record<OwnLock["use"], string> = {
  failures: "Conch's count of a leader's failures",
  runners: "the runners of a crontab",
  check: "Conch's check of a crontab",
  alerts: "the lock of conch alerts",
};

// lockRows shows each lock with all its holders, those with the most waiters first. Conch's own locks get a
// row only under a filter.
export function lockRows(live: Live, filtered: boolean): Row[] {
  const queue = (lock: Lock): number => lock.waiters.length + lock.more;
  return live.locks
    .filter((lock: Lock): boolean => !isLead(lock) && (filtered || !ownLock(live.view, lock.name)))
    .sort((a: Lock, b: Lock): number => queue(b) - queue(a) || byName(a, b))
    .map((lock: Lock): Row => rowOf(lock, live, (): Cell => waitersCell(lock, "waiter", live)));
}

// leaderRows shows who leads, and who would take over. The services with recent failures come first.
export function leaderRows(live: Live): Row[] {
  const services = new Map(live.locks.filter(isLead).map((lock: Lock): [string, Lock] => [lock.name, lock]));
  const failures = new Map<string, Holder[]>();
  for (const lock of live.locks) {
    const own = ownLock(live.view, lock.name);
    if (own?.use === "failures" && lock.holder) {
      failures.set(own.of, holders(lock));
      // Between two failures, a service may have neither a leader nor a candidate.
      services.set(own.of, live.locks.find((l: Lock): boolean => l.name === own.of) ?? { name: own.of, waiters: [], more: 0 });
    }
  }

  return [...services.values()]
    .sort((a: Lock, b: Lock): number => Number(failures.has(b.name)) - Number(failures.has(a.name)) || byName(a, b))
    .map((lock: Lock): Row => rowOf(lock, live, (): Cell => waitersCell(lock, "candidate"), failures.get(lock.name)));
}

function byName(a: Lock, b: Lock): number {
  return a.name < b.name ? -1 : 1;
}

function rowOf(lock: Lock, live: Live, waiters: () => Cell, failures: Holder[] = []): Row {
  return {
    name: lock.name,
    words: [callers(lock), lock.holder?.note, ...failures.map((f: Holder): string => `failed ${f.label}`)].join(" "),
    head: (): Cell => lockButton(lock, live),
    cells: (): Cell[] => [[...holdersCell(lock, live), ...failuresLine(failures, live)], waiters()],
  };
}

function lockButton({ name }: Lock, live: Live): Cell {
  const own = ownLock(live.view, name);
  const button = h("button", { type: "button", "data-lock": name, "aria-pressed": String(name === live.lock) }, name);
  return own ? [button, h("small", {}, uses[own.use])] : [button];
}

// failuresLine counts the recent failures of a service's leaders. Their labels have the causes.
function failuresLine(failures: Holder[], live: Live): Cell {
  const [last] = [...failures].sort((a: Holder, b: Holder): number => live.age(a.since) - live.age(b.since));
  if (!last) {
    return [];
  }
  const cause = h("small", {}, `${failures.length > 1 ? "the last " : ""}${duration(live.age(last.since))} ago: ${last.label ?? "no cause is known"}`);
  return [h("p", { class: "failures" }, badge(failures.length > 1 ? "bad" : "warn", count(failures.length, "recent failure")), cause)];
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
    const doubt = live.doubt(lock.name);
    return [badge("warn", lock.lent || lock.lapsing || doubt ? "unknown" : "nobody"), h("small", {}, live.explain(lock.name) || doubt)];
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
  const trouble = holder.silent ? "no peer confirms it now" : holder.ended ? "told to leave" : "";
  return h("li", {}, ...who(holder), ...(trouble ? [badge("warn", trouble)] : []), h("small", {}, facts.join(", ")), ...noteLine(holder));
}

// noteLine shows the note of a leader, which is often its address.
export function noteLine(holder?: Holder): Cell {
  return holder?.note ? [h("small", { class: "leader-note" }, "Note: ", h("code", {}, holder.note))] : [];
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
