import { holders, peersOf } from "./cluster.js";
import { h } from "./dom.js";
import { count, duration, list } from "./words.js";
export function lockRow(lock, live) {
    return { name: lock.name, isLock: true, words: callers(lock), cells: () => [holdersCell(lock, live), waitersCell(lock, "waiter", live)] };
}
export function leaderRow(lock, live) {
    return { name: lock.name, isLock: true, words: callers(lock), cells: () => [holdersCell(lock, live), waitersCell(lock, "candidate")] };
}
function callers(lock) {
    return [...holders(lock), ...lock.waiters].map((c) => `${c.peer} ${c.label ?? ""}`).join(" ");
}
function holdersCell(lock, live) {
    const all = holders(lock);
    if (all.length === 0) {
        return [badge("warn", lock.lent || live.unknown ? "unknown" : "nobody"), h("small", {}, live.explain(lock.name))];
    }
    return [h("ul", { class: "holders" }, ...all.map((holder) => holderLine(holder, live)))];
}
function holderLine(holder, live) {
    const facts = [`for ${duration(live.age(holder.since))}`, share(holder), `token ${holder.token}`].filter(Boolean);
    const trouble = holder.silent ? "its peer does not answer" : holder.ended ? "told to leave" : "";
    return h("li", {}, ...who(holder), ...(trouble ? [badge("warn", trouble)] : []), h("small", {}, facts.join(", ")));
}
export function who(caller) {
    return [`${caller.label ?? ""} at `, h("b", {}, caller.peer), " "];
}
export function share(holder) {
    const [take, of] = holder.share?.split("/") ?? [];
    return of ? `${take} of ${count(Number(of), "slot")}` : take ? "shared" : "";
}
function waitersCell(lock, noun, live) {
    const peers = peersOf(lock.waiters);
    if (peers.length === 0) {
        return [h("span", { class: "dim" }, "none")];
    }
    const at = `at ${list(peers.length > 5 ? [...peers.slice(0, 4), `${peers.length - 4} more peers`] : peers)}`;
    const longest = live ? `, for up to ${duration(Math.max(...lock.waiters.map((w) => live.age(w.since))))}` : "";
    return [count(lock.waiters.length + lock.more, noun), h("small", {}, at + longest)];
}
export function jobRow(job, live) {
    const words = [job.state, job.missed && "missed", job.schedule, job.success?.by, job.failure?.by, job.running?.by].filter(Boolean).join(" ");
    return { name: job.name, isLock: true, words, cells: () => [stateCell(job, live), successCell(job, live), failureCell(job, live)] };
}
const jobStates = {
    hung: { urgency: 0, tone: "bad" },
    overdue: { urgency: 0, tone: "bad" },
    failed: { urgency: 1, tone: "bad" },
    paused: { urgency: 2, tone: "plain" },
    running: { urgency: 4, tone: "good" },
    ok: { urgency: 5, tone: "good" },
};
export function urgency(job) {
    return Math.min(jobStates[job.state]?.urgency ?? 0, job.missed ? 3 : Infinity);
}
function stateCell(job, live) {
    const facts = [
        job.running && `running for ${duration(live.age(job.running.at))}, by ${job.running.by}`,
        job.schedule && (job.cron ? job.schedule : `every ${job.schedule}`),
        job.overdue && job.due && `${duration(live.age(job.due))} late`,
        job.missed && job.last_missed && `${count(job.missed, "run")} missed, the last ${duration(live.age(job.last_missed))} ago`,
        job.next && !job.pause && `next in ${duration(-live.age(job.next))}`,
        job.attempts && job.attempts_used && `${job.attempts_used} of ${count(job.attempts, "attempt")} used`,
    ].filter(Boolean);
    const tone = job.pause?.overlong ? "warn" : jobStates[job.state]?.tone ?? "warn";
    const advice = live.advise(job.name).map((line) => h("small", { class: "advice" }, line));
    return [badge(tone, job.state), ...(job.missed ? [badge("warn", "missed")] : []), h("small", {}, facts.join("; ")), ...advice];
}
function successCell({ success }, live) {
    if (!success) {
        return [h("span", { class: "dim" }, "none")];
    }
    return [`${duration(live.age(success.at))} ago, in ${duration(success.took / 1e9)}`, h("small", {}, `by ${success.by}`)];
}
function failureCell({ failure, failing }, live) {
    if (!failure) {
        return [h("span", { class: "dim" }, "none")];
    }
    const how = failure.exit_code ? `exit code ${failure.exit_code}` : failure.error;
    const again = failure.count > 1 ? `, ${failure.count} in a row` : "";
    return [h("span", { class: failing ? "" : "dim" }, `${duration(live.age(failure.at))} ago: ${how}${again}`), h("small", {}, `by ${failure.by}`)];
}
export function badge(tone, text) {
    return h("span", { class: `badge ${tone}` }, text);
}
