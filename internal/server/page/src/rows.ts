import { type Holder, holders, type Job, type JobState, type Lock, peersOf, type Waiter } from "./cluster.js";
import { h } from "./dom.js";
import type { Live } from "./live.js";
import type { Cell, Row } from "./table.js";
import { count, duration, list } from "./words.js";

// lockRow shows a lock with all its holders.
export function lockRow(lock: Lock, live: Live): Row {
  return { name: lock.name, isLock: true, words: callers(lock), cells: (): Cell[] => [holdersCell(lock, live), waitersCell(lock, "waiter", live)] };
}

// leaderRow shows who leads, and who would take over.
export function leaderRow(lock: Lock, live: Live): Row {
  return { name: lock.name, isLock: true, words: callers(lock), cells: (): Cell[] => [holdersCell(lock, live), waitersCell(lock, "candidate")] };
}

function callers(lock: Lock): string {
  return [...holders(lock), ...lock.waiters].map((c: Holder | Waiter): string => `${c.peer} ${c.label ?? ""}`).join(" ");
}

function holdersCell(lock: Lock, live: Live): Cell {
  const all = holders(lock);
  if (all.length === 0) {
    return [badge("warn", lock.lent || live.unknown ? "unknown" : "nobody"), h("small", {}, live.explain(lock.name))];
  }
  return [h("ul", { class: "holders" }, ...all.map((holder: Holder): Node => holderLine(holder, live)))];
}

function holderLine(holder: Holder, live: Live): Node {
  const facts = [`for ${duration(live.age(holder.since))}`, share(holder), `token ${holder.token}`].filter(Boolean);
  const trouble = holder.silent ? "its peer does not answer" : holder.ended ? "told to leave" : "";
  return h("li", {}, ...who(holder), ...(trouble ? [badge("warn", trouble)] : []), h("small", {}, facts.join(", ")));
}

// who names a holder or waiter, and its peer.
export function who(caller: Holder | Waiter): Cell {
  return [`${caller.label ?? ""} at `, h("b", {}, caller.peer), " "];
}

// share says how much of a lock a holder or waiter takes, unless that is all of it.
export function share(holder: Holder | Waiter): string {
  const [take, of] = holder.share?.split("/") ?? [];
  return of ? `${take} of ${count(Number(of), "slot")}` : take ? "shared" : "";
}

// waitersCell counts the waiters. With live it says how long the first has waited, too.
function waitersCell(lock: Lock, noun: string, live?: Live): Cell {
  const peers = peersOf(lock.waiters);
  if (peers.length === 0) {
    return [h("span", { class: "dim" }, "none")];
  }
  const at = `at ${list(peers.length > 5 ? [...peers.slice(0, 4), `${peers.length - 4} more peers`] : peers)}`;
  const longest = live ? `, for up to ${duration(Math.max(...lock.waiters.map((w: Waiter): number => live.age(w.since))))}` : "";
  return [count(lock.waiters.length + lock.more, noun), h("small", {}, at + longest)];
}

// jobRow shows how a job has fared.
export function jobRow(job: Job, live: Live): Row {
  const words = [job.state, job.missed && "missed", job.schedule, job.success?.by, job.failure?.by, job.running?.by].filter(Boolean).join(" ");
  return { name: job.name, isLock: true, words, cells: (): Cell[] => [stateCell(job, live), successCell(job, live), failureCell(job, live)] };
}

const jobStates: Record<JobState, { urgency: number; tone: string }> = {
  hung: { urgency: 0, tone: "bad" },
  overdue: { urgency: 0, tone: "bad" },
  failed: { urgency: 1, tone: "bad" },
  paused: { urgency: 2, tone: "plain" },
  running: { urgency: 4, tone: "good" },
  ok: { urgency: 5, tone: "good" },
};

// urgency is smaller for the jobs that an operator should see first.
export function urgency(job: Job): number {
  return Math.min(jobStates[job.state]?.urgency ?? 0, job.missed ? 3 : Infinity);
}

function stateCell(job: Job, live: Live): Cell {
  const facts = [
    job.running && `running for ${duration(live.age(job.running.at))}, by ${job.running.by}`,
    job.schedule && (job.cron ? job.schedule : `every ${job.schedule}`),
    job.overdue && job.due && `${duration(live.age(job.due))} late`,
    job.missed && job.last_missed && `${count(job.missed, "run")} missed, the last ${duration(live.age(job.last_missed))} ago`,
    job.next && !job.pause && `next in ${duration(-live.age(job.next))}`,
    job.attempts && job.attempts_used && `${job.attempts_used} of ${count(job.attempts, "attempt")} used`,
  ].filter(Boolean);
  const tone = job.pause?.overlong ? "warn" : jobStates[job.state]?.tone ?? "warn";
  const advice = live.advise(job.name).map((line: string): Node => h("small", { class: "advice" }, line));
  return [badge(tone, job.state), ...(job.missed ? [badge("warn", "missed")] : []), h("small", {}, facts.join("; ")), ...advice];
}

function successCell({ success }: Job, live: Live): Cell {
  if (!success) {
    return [h("span", { class: "dim" }, "none")];
  }
  return [`${duration(live.age(success.at))} ago, in ${duration(success.took / 1e9)}`, h("small", {}, `by ${success.by}`)];
}

function failureCell({ failure, failing }: Job, live: Live): Cell {
  if (!failure) {
    return [h("span", { class: "dim" }, "none")];
  }
  const how = failure.exit_code ? `exit code ${failure.exit_code}` : failure.error;
  const again = failure.count > 1 ? `, ${failure.count} in a row` : "";
  return [h("span", { class: failing ? "" : "dim" }, `${duration(live.age(failure.at))} ago: ${how}${again}`), h("small", {}, `by ${failure.by}`)];
}

// badge marks a state with a colour.
export function badge(tone: string, text: string): Node {
  return h("span", { class: `badge ${tone}` }, text);
}
