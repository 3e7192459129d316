import { h, s } from "./dom.js";
import { badge } from "./rows.js";
import { runTime } from "./words.js";
const tones = { "succeeded": "good", "failed": "bad", "running": "busy", "unknown": "plain", "no success": "warn" };
const maxGap = 1000;
export function runRows(runs, date) {
    return runs.map((run) => ({
        name: `${run.result} ${run.at} ${run.key}`,
        words: "",
        head: () => [date(run.at)],
        cells: () => [
            [badge(tones[run.result] ?? "plain", run.result), h("span", {}, detail(run, date))],
            [took(run)],
            run.machine ? [h("span", { title: run.by }, run.machine)] : [],
            [h("span", { class: "dim" }, run.key)],
        ],
    })).reverse();
}
function took(run) {
    return run.took > 0 || run.result === "succeeded" ? runTime(run.took) : "";
}
function detail({ result, count = 1, last, exit_code, error = "" }, date) {
    if (result === "no success") {
        const times = count > 1 && last ? ` ${count}${count >= maxGap ? " or more" : ""} times, until ${date(last)}` : "";
        return `failed or missed${times}`;
    }
    const code = exit_code ? `exit code ${exit_code}` : "";
    const how = code && (error.endsWith(code) ? code : `${code}: ${error}`);
    return (how || error) + (count > 1 ? `, ${count} in a row` : "");
}
export function chart(runs, date) {
    if (runs.length < 2) {
        return [];
    }
    const top = roundUp(Math.max(...runs.map((run) => run.took)));
    const slots = runs.reduce((sum, run) => sum + slotsOf(run), 0);
    let used = 0;
    const columns = runs.map((run) => {
        used += slotsOf(run);
        return column(run, date, (used - slotsOf(run) / 2) / slots, (slotsOf(run) - 0.25) / Math.max(slots, 12), run.took / top);
    });
    const grid = ["0%", "50%", "100%"].map((y) => s("line", { x1: 0, x2: "100%", y1: y, y2: y }));
    const labels = (kind, texts) => h("div", { class: kind }, ...texts.map((text) => h("span", {}, text)));
    const results = Object.keys(tones).filter((result) => runs.some((run) => run.result === result));
    const last = runs[runs.length - 1];
    return [
        h("figcaption", {}, ...results.map((result) => h("span", { class: `chip ${tones[result]}` }, result))),
        labels("scale", [runTime(top), runTime(top / 2), "0"]),
        s("svg", { role: "img", "aria-label": "The duration of each run, the oldest first. The table lists the same runs." }, ...grid, ...columns),
        labels("dates", [...new Set([date(runs[0].at), date(last.last ?? last.at)])]),
    ];
}
function slotsOf(run) {
    return run.result === "no success" ? Math.min(run.count ?? 1, 5) : 1;
}
function column(run, date, middle, width, height) {
    const percent = (fraction) => `${(100 * fraction).toFixed(2)}%`;
    const rect = (kind, high) => s("rect", { class: kind, x: percent(middle - width / 2), width: percent(width), y: percent(1 - high), height: percent(high) });
    return s("g", { class: tones[run.result] ?? "plain" }, s("title", {}, [date(run.at), run.result, detail(run, date), took(run), run.machine].filter(Boolean).join("\n")), rect("band", 1), ...(took(run) ? [rect("bar", Math.max(height, 0.02))] : []), ...(run.result === "failed" ? [s("text", { x: percent(middle), y: -4 }, "✕")] : []));
}
function roundUp(longest) {
    const unit = [86400e9, 3600e9, 600e9, 60e9, 10e9, 1e9, 100e6, 10e6].find((u) => 3 * u < longest) ?? 1e6;
    return Math.max(1, Math.ceil(longest / unit / 2)) * unit * 2;
}
