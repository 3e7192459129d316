import type { Entry, Result } from "./cluster.js";
import { h, s } from "./dom.js";
import { badge } from "./rows.js";
import type { Cell, Row } from "./table.js";
import { type DateWriter, runTime } from "./words.js";

const tones: Record<Result, string> = { "succeeded": "good", "failed": "bad", "running": "busy", "unknown": "plain", "no success": "warn" };
const maxGap = 1000; // view.MaxMissed

// runRows lists the entries of a history, the latest first.
export function runRows(runs: Entry[], date: DateWriter): Row[] {
  return runs.map((run: Entry): Row => ({
    name: `${run.result} ${run.at} ${run.key}`,
    words: "",
    head: (): Cell => [date(run.at)],
    cells: (): Cell[] => [
      [badge(tones[run.result] ?? "plain", run.result), h("span", {}, detail(run, date))],
      [took(run)],
      run.machine ? [h("span", { title: run.by }, run.machine)] : [],
      [h("span", { class: "dim" }, run.key)],
    ],
  })).reverse();
}

function took(run: Entry): string {
  return run.took > 0 || run.result === "succeeded" ? runTime(run.took) : "";
}

function detail({ result, count = 1, last, exit_code, error = "" }: Entry, date: DateWriter): string {
  if (result === "no success") {
    // The record keeps only the latest failures, so an older one cannot be told from a missed run.
    const times = count > 1 && last ? ` ${count}${count >= maxGap ? " or more" : ""} times, until ${date(last)}` : "";
    return `failed or missed${times}`;
  }
  const code = exit_code ? `exit code ${exit_code}` : "";
  const how = code && (error.endsWith(code) ? code : `${code}: ${error}`);
  return (how || error) + (count > 1 ? `, ${count} in a row` : "");
}

// chart draws a bar for each run, as high as its duration. A gap or a failure has a band of the
// full height, so that it shows however short it was.
export function chart(runs: Entry[], date: DateWriter): Node[] {
  if (runs.length < 2) {
    return [];
  }
  const top = roundUp(Math.max(...runs.map((run: Entry): number => run.took)));
  const slots = runs.reduce((sum: number, run: Entry): number => sum + slotsOf(run), 0);
  let used = 0;
  const columns = runs.map((run: Entry): Node => {
    used += slotsOf(run);
    return column(run, date, (used - slotsOf(run) / 2) / slots, (slotsOf(run) - 0.25) / Math.max(slots, 12), run.took / top);
  });
  const grid = ["0%", "50%", "100%"].map((y: string): Node => s("line", { x1: 0, x2: "100%", y1: y, y2: y }));
  const labels = (kind: string, texts: string[]): Node => h("div", { class: kind }, ...texts.map((text: string): Node => h("span", {}, text)));
  const results = (Object.keys(tones) as Result[]).filter((result: Result): boolean => runs.some((run: Entry): boolean => run.result === result));
  const last = runs[runs.length - 1];
  return [
    h("figcaption", {}, ...results.map((result: Result): Node => h("span", { class: `chip ${tones[result]}` }, result))),
    labels("scale", [runTime(top), runTime(top / 2), "0"]),
    s("svg", { role: "img", "aria-label": "The duration of each run, the oldest first. The table lists the same runs." }, ...grid, ...columns),
    labels("dates", [...new Set([date(runs[0].at), date(last.last ?? last.at)])]),
  ];
}

// slotsOf limits the width of a gap, which would otherwise leave no room for the runs.
function slotsOf(run: Entry): number {
  return run.result === "no success" ? Math.min(run.count ?? 1, 5) : 1;
}

// column takes its measures as fractions of the chart.
function column(run: Entry, date: DateWriter, middle: number, width: number, height: number): Node {
  const percent = (fraction: number): string => `${(100 * fraction).toFixed(2)}%`;
  const rect = (kind: string, high: number): Node => s("rect", { class: kind, x: percent(middle - width / 2), width: percent(width), y: percent(1 - high), height: percent(high) });
  return s("g", { class: tones[run.result] ?? "plain" },
    s("title", {}, [date(run.at), run.result, detail(run, date), took(run), run.machine].filter(Boolean).join("\n")),
    rect("band", 1),
    ...(took(run) ? [rect("bar", Math.max(height, 0.02))] : []),
    ...(run.result === "failed" ? [s("text", { x: percent(middle), y: -4 }, "✕")] : []),
  );
}

// roundUp returns a round duration for the top of the scale. Both are in nanoseconds.
function roundUp(longest: number): number {
  const unit = [86400e9, 3600e9, 600e9, 60e9, 10e9, 1e9, 100e6, 10e6].find((u: number): boolean => 3 * u < longest) ?? 1e6;
  return Math.max(1, Math.ceil(longest / unit / 2)) * unit * 2;
}
