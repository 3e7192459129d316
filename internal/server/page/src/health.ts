import type { Finding, Job } from "./cluster.js";
import { get, h, patch } from "./dom.js";
import { jobAddress, type Live } from "./live.js";
import { peerChips } from "./peers.js";
import { count, datesIn, list, sentence } from "./words.js";

const linked = 10; // jobs with a problem that a job's screen names
const localDate = datesIn();

// showHealth names the worst problem in the headline and in the title of the tab. Its details, the other
// problems and the peers follow.
export function showHealth(live: Live): void {
  const [worst, ...others] = findings(live);
  const status = live.outage ? undefined : live.status;
  const summary = status?.health.ready ? `Locks can be acquired at ${status.name}: ${status.summary}.` : sentence(status?.summary ?? "", live.peerNames);
  patch(get("#health"), h("section", { id: "health", class: worst.tone, role: "status" },
    h("h2", {}, worst.text),
    h("p", { hidden: !worst.detail }, worst.detail ?? ""),
    h("ul", {}, ...others.map((f: Finding): Node => h("li", {}, [f.text, f.detail].filter(Boolean).join(" "))), ...otherJobs(live)),
    h("p", { class: "cluster", hidden: !status }, ...peerChips(live), h("span", { class: "dim" }, summary)),
  ));

  const title = [live.job, worst.text.replace(/\.$/, ""), "Conch"].filter(Boolean).join(" · ");
  if (document.title !== title) {
    document.title = title;
  }
}

// findings returns at least one finding, the worst first. All is well only if the server has found nothing.
function findings(live: Live): Finding[] {
  const rate = (tone: Finding["tone"], ...texts: string[]): Finding[] => texts.filter(Boolean).map((text: string): Finding => ({ tone, text }));
  if (live.outage) {
    const { text, harmless, since } = live.outage;
    const [headline, ...more] = text.split(". "); // The first sentence has no names.
    const age = live.view ? `What follows is the last known state, from ${localDate(new Date(since).toISOString())}.` : "";
    return [{ tone: harmless ? "warn" : "bad", text: sentence(headline, []), detail: more.join(". ") }, ...rate("plain", age)];
  }

  // A sentence counts the jobs in each of these groups, because there can be hundreds.
  const jobs = live.jobs?.jobs ?? [];
  const inState = (state: string): Job[] => jobs.filter((j: Job): boolean => j.state === state);
  const [hung, failed, overdue] = ["hung", "failed", "overdue"].map(inState);
  const forgotten = inState("paused").filter((j: Job): boolean => j.pause?.overlong === true && !j.crontab?.retired);
  const counted = new Set([...hung, ...failed, ...overdue, ...forgotten].map((j: Job): string => j.name));
  const uncounted = (live.findings ?? []).filter((f: Finding): boolean => !counted.has(f.job ?? ""));
  const found = (tone: Finding["tone"]): Finding[] => uncounted.filter((f: Finding): boolean => f.tone === tone).map((f: Finding): Finding => inSentences(f, live));

  const problems = [
    ...found("bad"),
    ...rate("bad", aboutJobs([hung, "hangs", "hang"], [failed, "has failed", "have failed"], [overdue, "is overdue", "are overdue"])),
    ...found("warn"),
    ...rate("warn",
      live.history.error && !live.history.value ? "The runs of this job are not known." : "",
      aboutJobs([inState("unknown"), "is in an unknown state", "are in an unknown state"]),
      aboutJobs([forgotten, "has been paused for over a week", "have been paused for over a week"]),
    ),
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

function inSentences({ tone, text, detail = "", job }: Finding, live: Live): Finding {
  const names = job ? [job, ...live.peerNames] : live.peerNames;
  return { tone, text: sentence(text, names), detail: sentence(detail, names) };
}

// otherJobs links from a job's screen to the other jobs that have a problem.
function otherJobs(live: Live): Node[] {
  const names = (live.findings ?? []).flatMap(({ job }: Finding): string[] => (job && job !== live.job ? [job] : []));
  if (!live.job || live.outage || names.length === 0) {
    return [];
  }

  const links = names.slice(0, linked).flatMap((name: string, i: number): (Node | string)[] => [i > 0 ? ", " : "", h("a", { href: `#${jobAddress(name)}` }, name)]);
  return [h("li", {}, "See also ", ...links, names.length > linked ? ` and ${names.length - linked} more.` : ".")];
}

type Group = [jobs: Job[], one: string, many: string];

// aboutJobs writes a sentence such as "1 job hangs and 3 have failed." It names a single job.
function aboutJobs(...all: Group[]): string {
  const groups = all.filter(([jobs]: Group): boolean => jobs.length > 0);
  const parts = groups.map(([jobs, one, many]: Group, i: number): string => {
    if (groups.length === 1 && jobs.length === 1) {
      return `Job ${jobs[0].name} ${one}`;
    }
    return i === 0 ? count(jobs.length, `job ${one}`, `jobs ${many}`) : count(jobs.length, one, many);
  });
  return parts.length > 0 ? `${list(parts)}.` : "";
}
