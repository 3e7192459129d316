// Takes one lock again and again. Whenever it believes in its hold, it prints the token, the time by the
// machine's monotonic clock, and the process ID of its conch pipe. SIGUSR2 makes it block its event loop.

import { subscribe } from "node:diagnostics_channel";
import { writeSync } from "node:fs";
import { setTimeout as sleep } from "node:timers/promises";
import { Conch, Lost, NoPeer } from "../../../../clients/node/src/index.ts";

const [lock, ttl] = [process.argv[2], Number(process.argv[3])];
const locks = new Conch({ onWarning() {} });

let pipe;
subscribe("child_process", (started) => (pipe = started.process));

let mustBlock = false;
process.on("SIGUSR2", () => (mustBlock = true));

async function believe(hold) {
  for (let look = 0; look < 10; look++) {
    if (mustBlock) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, 3 * ttl);
    mustBlock = false;

    // The time is read first, so that a freeze cannot make a belief look later than it was.
    const time = process.hrtime.bigint();
    hold.check();
    writeSync(1, `${hold.token} ${time} ${pipe.pid}\n`);
    await sleep(ttl / 20);
  }
}

for (;;) {
  try {
    await locks.lock(lock, believe);
  } catch (error) {
    if (!(error instanceof Lost || error instanceof NoPeer)) throw error;
    await sleep(ttl / 10);
  }
}
