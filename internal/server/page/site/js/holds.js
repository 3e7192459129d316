import { h } from "./dom.js";
import { badge } from "./rows.js";
import { count, datesIn, list, runTime, sentence } from "./words.js";
const tones = { held: "busy", released: "good", lost: "bad", forced: "warn", unknown: "plain" };
const date = datesIn();
export function recentHolds({ holds: { value, error }, outage, lock }) {
    const title = h("h3", {}, "Recent holds");
    const note = (text) => h("p", { class: "note" }, text);
    if (!value) {
        const reason = error || (outage ? "no peer answers" : "");
        return [title, note(reason ? `They cannot be shown: ${reason}.` : "Loading")];
    }
    const holds = value.holds ?? [];
    const remarks = [
        error && !outage ? `These are the last known holds: ${error}.` : "",
        holds.length === 0 ? "No hold is recorded in the last 24 hours." : "",
        value.earlier > 0 ? `conch history lists ${count(value.earlier, "earlier hold")} of ${lock} in the last 24 hours.` : "",
        ...(value.gaps ?? []).map(gapSentence),
        ...(value.notes ?? []),
    ];
    return [title, h("ul", { class: "holds" }, ...holds.map(holdLine).reverse()), ...remarks.filter(Boolean).map(note)];
}
function holdLine(hold) {
    const machine = hold.host ? [" on ", h("b", {}, hold.host)] : [];
    const facts = [
        hold.end && `for ${runTime(Math.max(0, Date.parse(hold.end) - Date.parse(hold.start)) * 1e6)}`,
        hold.kind !== "lock" && (hold.kind.includes("/") ? `share ${hold.kind}` : hold.kind),
        `token ${hold.token}`,
        `through ${hold.peers.join(", then ")}`,
    ].filter(Boolean);
    return h("li", {}, h("time", { datetime: hold.start }, date(hold.start)), h("span", {}, hold.label ?? "a client", ...machine, " ", h("small", {}, facts.join(", "))), h("span", {}, badge(tones[hold.outcome] ?? "plain", hold.outcome), hold.reason ?? ""));
}
function gapSentence({ peers, from, to, reason }) {
    const when = from && to ? ` from ${date(from)} to ${date(to)}` : from ? ` since ${date(from)}` : to ? ` before ${date(to)}` : "";
    return `Holds through ${list(peers)}${when} may be missing. ${sentence(reason, peers)}`;
}
