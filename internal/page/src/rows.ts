import { type Holder, holders, type Job, type Lock, peersOf, type Waiter } from "./cluster.js";
import { h } from "./dom.js";
import type { Row } from "./table.js";
import { count, duration, list } from "./words.js";

// Age returns the seconds since a time of the cluster. They are negative for a time to come.
export type Age = (time: string) => number;

type Cell = (Node | string)[];

// lockRow shows a lock with all its holders. Unknown means that it may have holders that it does not list.
export function lockRow(lock: Lock, age: Age, unknown: boolean): Row {
  return { name: lock.name, words: callers(lock), cells: (): Cell[] => [holdersCell(lock, age, unknown), waitersCell(lock, "waiter", age)] };
}

// leaderRow shows who leads, and who would take over.
export function leaderRow(lock: Lock, age: Age, unknown: boolean): Row {
  return { name: lock.name, words: callers(lock), cells: (): Cell[] => [holdersCell(lock, age, unknown), waitersCell(lock, "candidate")] };
}

function callers(lock: Lock): string {
  return [...holders(lock), ...lock.waiters].map((c: Holder | Waiter): string => `${c.peer} ${c.label ?? ""}`).join(" ");
}

function holdersCell(lock: Lock, age: Age, unknown: boolean): Cell {
  const all = holders(lock);
  if (all.length === 0) {
    return [lock.lent ? badge("warn", `perhaps ${lock.lent.peer}, which does not answer`) : badge("warn", unknown ? "unknown" : "nobody")];
  }
  return [h("ul", { class: "holders" }, ...all.map((holder: Holder): Node => holderLine(holder, age)))];
}

function holderLine(holder: Holder, age: Age): Node {
  const facts = [`for ${duration(age(holder.since))}`, share(holder), `token ${holder.token}`].filter(Boolean);
  const trouble = holder.silent ? "its peer does not answer" : holder.ended ? "told to leave" : "";
  return h("li", {}, h("b", {}, holder.peer), ` ${holder.label ?? ""} `, ...(trouble ? [badge("warn", trouble)] : []), h("small", {}, facts.join(", ")));
}

function share(holder: Holder): string {
  const [take, of] = holder.share?.split("/") ?? [];
  return of ? `${take} of ${count(Number(of), "slot")}` : take ? "shared" : "";
}

// waitersCell counts the waiters. With an age it says how long the first has waited, too.
function waitersCell(lock: Lock, noun: string, age?: Age): Cell {
  const peers = peersOf(lock.waiters);
  if (peers.length === 0) {
    return [h("span", { class: "dim" }, "none")];
  }
  const at = `at ${list(peers.length > 5 ? [...peers.slice(0, 4), `${peers.length - 4} more peers`] : peers)}`;
  const longest = age ? `, for up to ${duration(Math.max(...lock.waiters.map((w: Waiter): number => age(w.since))))}` : "";
  return [count(lock.waiters.length + lock.more, noun), h("small", {}, at + longest)];
}

// jobRow shows how a job has fared.
export function jobRow(job: Job, age: Age): Row {
  const states = [job.overdue && "overdue", job.failing && "failing", job.running && "running", job.missed && "missed"].filter((s: unknown): s is string => typeof s === "string");
  const words = [...states, job.schedule, job.success?.by, job.failure?.by, job.running?.by].join(" ");
  return { name: job.name, words, cells: (): Cell[] => [stateCell(job, states, age), successCell(job, age), failureCell(job, age)] };
}

// urgency is smaller for the jobs that an operator should see first.
export function urgency(job: Job): number {
  return job.overdue ? 0 : job.failing ? 1 : job.missed ? 2 : job.running ? 3 : 4;
}

function stateCell(job: Job, states: string[], age: Age): Cell {
  const tones: Record<string, string> = { overdue: "bad", failing: "warn", missed: "warn" };
  const facts = [
    job.running && `for ${duration(age(job.running.at))}, by ${job.running.by}`,
    job.schedule && (job.cron ? job.schedule : `every ${job.schedule}`),
    job.overdue && job.due && `${duration(age(job.due))} late`,
    job.missed && job.last_missed && `${count(job.missed, "run")} missed, the last ${duration(age(job.last_missed))} ago`,
    job.next && `next in ${duration(-age(job.next))}`,
    job.warning,
  ].filter(Boolean);
  const badges = (states.length > 0 ? states : ["ok"]).map((s: string): Node => badge(tones[s] ?? "good", s));
  return [...badges, h("small", {}, facts.join("; "))];
}

function successCell({ success }: Job, age: Age): Cell {
  if (!success) {
    return [h("span", { class: "dim" }, "none")];
  }
  return [`${duration(age(success.at))} ago, in ${duration(success.took / 1e9)}`, h("small", {}, `by ${success.by}`)];
}

function failureCell({ failure, failing }: Job, age: Age): Cell {
  if (!failure) {
    return [h("span", { class: "dim" }, "none")];
  }
  const how = failure.exit_code ? `exit code ${failure.exit_code}` : failure.error;
  const again = failure.count > 1 ? `, ${failure.count} in a row` : "";
  return [h("span", { class: failing ? "" : "dim" }, `${duration(age(failure.at))} ago: ${how}${again}`), h("small", {}, `by ${failure.by}`)];
}

function badge(tone: string, text: string): Node {
  return h("span", { class: `badge ${tone}` }, text);
}
