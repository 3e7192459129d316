// Writes a report on one machine at a time: node report.mjs [SECONDS [FLAGS of conch hold]]
import { setTimeout } from "node:timers/promises";
import { withLock } from "./lock.mjs";

const [seconds = 1, ...flags] = process.argv.slice(2);

await withLock("nightly-report", flags, async (token, signal) => {
  console.log(`writing the report with token ${token}`);
  await setTimeout(seconds * 1000, null, { signal });
  console.log("the report is written");
});
