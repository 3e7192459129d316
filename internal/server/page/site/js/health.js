import { get, h, patch } from "./dom.js";
import { jobAddress } from "./live.js";
import { peerChips } from "./peers.js";
import { count, datesIn, list, sentence } from "./words.js";
const linked = 10;
const localDate = datesIn();
export function showHealth(live) {
    const [worst, ...others] = findings(live);
    const status = live.outage ? undefined : live.status;
    const summary = status?.health.ready ? `Locks can be acquired at ${status.name}: ${status.summary}.` : sentence(status?.summary ?? "", live.peerNames);
    patch(get("#health"), h("section", { id: "health", class: worst.tone, role: "status" }, h("h2", {}, worst.text), h("p", { hidden: !worst.detail }, worst.detail ?? ""), h("ul", {}, ...others.map((f) => h("li", {}, [f.text, f.detail].filter(Boolean).join(" "))), ...otherJobs(live)), h("p", { class: "cluster", hidden: !status }, ...peerChips(live), h("span", { class: "dim" }, summary))));
    const title = [live.job, worst.text.replace(/\.$/, ""), "Conch"].filter(Boolean).join(" · ");
    if (document.title !== title) {
        document.title = title;
    }
}
function findings(live) {
    const rate = (tone, ...texts) => texts.filter(Boolean).map((text) => ({ tone, text }));
    if (live.outage) {
        const { text, harmless, since } = live.outage;
        const [headline, ...more] = text.split(". ");
        const age = live.view ? `What follows is the last known state, from ${localDate(new Date(since).toISOString())}.` : "";
        return [{ tone: harmless ? "warn" : "bad", text: sentence(headline, []), detail: more.join(". ") }, ...rate("plain", age)];
    }
    const jobs = live.jobs?.jobs ?? [];
    const inState = (state) => jobs.filter((j) => j.state === state);
    const [hung, failed, overdue] = ["hung", "failed", "overdue"].map(inState);
    const forgotten = inState("paused").filter((j) => j.pause?.overlong === true && !j.crontab?.retired);
    const counted = new Set([...hung, ...failed, ...overdue, ...forgotten].map((j) => j.name));
    const uncounted = (live.findings ?? []).filter((f) => !counted.has(f.job ?? ""));
    const found = (tone) => uncounted.filter((f) => f.tone === tone).map((f) => inSentences(f, live));
    const problems = [
        ...found("bad"),
        ...rate("bad", aboutJobs([hung, "hangs", "hang"], [failed, "has failed", "have failed"], [overdue, "is overdue", "are overdue"])),
        ...found("warn"),
        ...rate("warn", live.history.error && !live.history.value ? "The runs of this job are not known." : "", aboutJobs([inState("unknown"), "is in an unknown state", "are in an unknown state"]), aboutJobs([forgotten, "has been paused for over a week", "have been paused for over a week"])),
    ];
    const doubts = found("plain");
    if (problems.length > 0) {
        return [...problems, ...doubts];
    }
    if (!live.findings) {
        return rate("plain", "Loading");
    }
    return doubts.length > 0 ? [...rate("plain", "No problem is known."), ...doubts] : rate("good", "All is well.");
}
function inSentences({ tone, text, detail = "", job }, live) {
    const names = job ? [job, ...live.peerNames] : live.peerNames;
    return { tone, text: sentence(text, names), detail: sentence(detail, names) };
}
function otherJobs(live) {
    const names = (live.findings ?? []).flatMap(({ job }) => (job && job !== live.job ? [job] : []));
    if (!live.job || live.outage || names.length === 0) {
        return [];
    }
    const links = names.slice(0, linked).flatMap((name, i) => [i > 0 ? ", " : "", h("a", { href: `#${jobAddress(name)}` }, name)]);
    return [h("li", {}, "See also ", ...links, names.length > linked ? ` and ${names.length - linked} more.` : ".")];
}
function aboutJobs(...all) {
    const groups = all.filter(([jobs]) => jobs.length > 0);
    const parts = groups.map(([jobs, one, many], i) => {
        if (groups.length === 1 && jobs.length === 1) {
            return `Job ${jobs[0].name} ${one}`;
        }
        return i === 0 ? count(jobs.length, `job ${one}`, `jobs ${many}`) : count(jobs.length, one, many);
    });
    return parts.length > 0 ? `${list(parts)}.` : "";
}
