import { get, h, patch } from "./dom.js";
import { peerChips } from "./peers.js";
import { capital, count, list } from "./words.js";
export function showHealth(live) {
    const [worst, ...others] = findings(live);
    const status = live.gone ? undefined : live.status;
    const summary = status?.health.ready ? `Locks can be acquired at ${status.name}: ${status.summary}.` : "";
    patch(get("#health"), h("section", { id: "health", class: worst.tone, role: "status" }, h("h2", {}, worst.text), h("ul", {}, ...others.map((f) => h("li", {}, f.text))), h("p", { class: "cluster", hidden: !status }, ...peerChips(live), h("span", { class: "dim" }, summary))));
    const title = [live.job, worst.text.replace(/\.$/, ""), "Conch"].filter(Boolean).join(" · ");
    if (document.title !== title) {
        document.title = title;
    }
}
function findings(live) {
    const rate = (tone, ...texts) => texts.filter(Boolean).map((text) => ({ tone, text }));
    if (live.gone) {
        return rate("bad", live.gone, live.view ? "What follows is the last known state." : "");
    }
    if (!live.status) {
        return rate("plain", "Loading");
    }
    const { name, summary, health: { ready, reason } } = live.status;
    const jobs = live.jobs?.jobs ?? [];
    const inState = (state) => jobs.filter((j) => j.state === state);
    const found = [
        ...(ready ? [] : rate("bad", `Peer ${name} is not ready: ${summary}.`, `${live.view?.blocked ? capital(live.view.blocked) : reason}.`)),
        ...rate("bad", aboutJobs([inState("hung"), "hangs", "hang"], [inState("failed"), "has failed", "have failed"], [inState("overdue"), "is overdue", "are overdue"])),
        ...rate("warn", ...warnings(live, live.status), live.history?.incomplete && !live.history.job ? "The runs of this job are not known." : "", aboutJobs([inState("unknown"), "is in an unknown state", "are in an unknown state"]), aboutJobs([jobs.filter((j) => j.pause?.overlong === true), "has been paused for over a week", "have been paused for over a week"]), ready && live.jobs?.incomplete && live.status.algorithm === "relay" ? "The list of jobs may be incomplete." : ""),
    ];
    return found.length > 0 ? found : live.jobs ? rate("good", "All is well.") : rate("plain", "Loading");
}
function warnings(live, { name, health }) {
    const texts = [];
    for (const voter of health.majority ? health.voters : []) {
        if (!voter.votes && voter.name !== name) {
            texts.push(voter.state === "down" ? `Voter ${voter.name} is down.` : `Voter ${voter.name} does not vote: ${voter.reason}.`);
        }
    }
    texts.push(...(health.warnings ?? []).map((warning) => `Warning: ${warning}.`));
    for (const warning of live.view?.warnings ?? []) {
        texts.push(`Voter ${warning.peer}: ${warning.text}.`);
    }
    return texts;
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
