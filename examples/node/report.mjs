// Writes a report on one machine at a time. With a key, it writes it only once for that key.
// Install the package as docs/node.md says, and run: node report.mjs [SECONDS [KEY]]
import { setTimeout as sleep } from "node:timers/promises";
import { Conch, Done } from "conchlock";

const [seconds = 1, key] = process.argv.slice(2);
const job = key === undefined ? {} : { once: key };

await using locks = new Conch();
try {
  await locks.lock("nightly-report", { wait: "10m", ...job }, async (hold) => {
    console.log(`writing the report with token ${hold.token}`);
    await sleep(seconds * 1000, null, { signal: hold.signal });
    console.log("the report is written");
  });
} catch (error) {
  if (!(error instanceof Done)) throw error;
}
