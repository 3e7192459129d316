import { holders, peersOf } from "./cluster.js";
import { h } from "./dom.js";
import { count, duration, list } from "./words.js";
export function lockRow(lock, age, unknown) {
    return { name: lock.name, words: callers(lock), cells: () => [holdersCell(lock, age, unknown), waitersCell(lock, "waiter", age)] };
}
export function leaderRow(lock, age, unknown) {
    return { name: lock.name, words: callers(lock), cells: () => [holdersCell(lock, age, unknown), waitersCell(lock, "candidate")] };
}
function callers(lock) {
    return [...holders(lock), ...lock.waiters].map((c) => `${c.peer} ${c.label ?? ""}`).join(" ");
}
function holdersCell(lock, age, unknown) {
    const all = holders(lock);
    if (all.length === 0) {
        return [lock.lent ? badge("warn", `perhaps ${lock.lent.peer}, which does not answer`) : badge("warn", unknown ? "unknown" : "nobody")];
    }
    return [h("ul", { class: "holders" }, ...all.map((holder) => holderLine(holder, age)))];
}
function holderLine(holder, age) {
    const facts = [`for ${duration(age(holder.since))}`, share(holder), `token ${holder.token}`].filter(Boolean);
    const trouble = holder.silent ? "its peer does not answer" : holder.ended ? "told to leave" : "";
    return h("li", {}, h("b", {}, holder.peer), ` ${holder.label ?? ""} `, ...(trouble ? [badge("warn", trouble)] : []), h("small", {}, facts.join(", ")));
}
function share(holder) {
    const [take, of] = holder.share?.split("/") ?? [];
    return of ? `${take} of ${count(Number(of), "slot")}` : take ? "shared" : "";
}
function waitersCell(lock, noun, age) {
    const peers = peersOf(lock.waiters);
    if (peers.length === 0) {
        return [h("span", { class: "dim" }, "none")];
    }
    const at = `at ${list(peers.length > 5 ? [...peers.slice(0, 4), `${peers.length - 4} more peers`] : peers)}`;
    const longest = age ? `, for up to ${duration(Math.max(...lock.waiters.map((w) => age(w.since))))}` : "";
    return [count(lock.waiters.length + lock.more, noun), h("small", {}, at + longest)];
}
export function jobRow(job, age) {
    const states = [job.overdue && "overdue", job.failing && "failing", job.running && "running", job.missed && "missed"].filter((s) => typeof s === "string");
    const words = [...states, job.schedule, job.success?.by, job.failure?.by, job.running?.by].join(" ");
    return { name: job.name, words, cells: () => [stateCell(job, states, age), successCell(job, age), failureCell(job, age)] };
}
export function urgency(job) {
    return job.overdue ? 0 : job.failing ? 1 : job.missed ? 2 : job.running ? 3 : 4;
}
function stateCell(job, states, age) {
    const tones = { overdue: "bad", failing: "warn", missed: "warn" };
    const facts = [
        job.running && `for ${duration(age(job.running.at))}, by ${job.running.by}`,
        job.schedule && (job.cron ? job.schedule : `every ${job.schedule}`),
        job.overdue && job.due && `${duration(age(job.due))} late`,
        job.missed && job.last_missed && `${count(job.missed, "run")} missed, the last ${duration(age(job.last_missed))} ago`,
        job.next && `next in ${duration(-age(job.next))}`,
        job.warning,
    ].filter(Boolean);
    const badges = (states.length > 0 ? states : ["ok"]).map((s) => badge(tones[s] ?? "good", s));
    return [...badges, h("small", {}, facts.join("; "))];
}
function successCell({ success }, age) {
    if (!success) {
        return [h("span", { class: "dim" }, "none")];
    }
    return [`${duration(age(success.at))} ago, in ${duration(success.took / 1e9)}`, h("small", {}, `by ${success.by}`)];
}
function failureCell({ failure, failing }, age) {
    if (!failure) {
        return [h("span", { class: "dim" }, "none")];
    }
    const how = failure.exit_code ? `exit code ${failure.exit_code}` : failure.error;
    const again = failure.count > 1 ? `, ${failure.count} in a row` : "";
    return [h("span", { class: failing ? "" : "dim" }, `${duration(age(failure.at))} ago: ${how}${again}`), h("small", {}, `by ${failure.by}`)];
}
function badge(tone, text) {
    return h("span", { class: `badge ${tone}` }, text);
}
