// Real programs that exit, are signalled, or are frozen. These tests mostly wait for leases.

import assert from "node:assert/strict";
import { after, before, describe, test } from "node:test";
import * as conch from "../src/index.ts";
import { localPeer } from "../src/testing.ts";
import { command, hasEnded, now, slow, start, startNode, until } from "./programs.js";

const locks = new conch.Conch({ onWarning() {} });
const options = { skip: process.platform !== "linux" || slow, concurrency: 4, timeout: 600_000 };

/** Returns when this process has got a lock. */
const taken = (name) => locks.lock(name, { wait: "60s" }, now);
/** Returns what becomes of the next start of a job. */
const nextStart = (name, more) =>
  locks.lock(name, { once: "k", wait: "60s", ...more }, () => "ran").catch((error) => error.name);

/** Waits until the cluster knows of a request or a hold of the program. */
const untilListed = (t, program, name) =>
  until(t, async () => (await command("why", name)).includes(`process ${program.pid},`));

let peer;
before(async () => {
  if (!options.skip) peer = await localPeer();
});
after(() => peer?.close());

describe("a program stops believing before another one gets its lock", options, () => {
  for (const [name, { pause, harm, heal }] of Object.entries({
    "frozen program": { pause: "await sleep(5)", harm: (p) => p.kill("SIGSTOP"), heal: (p) => p.kill("SIGCONT") },
    "blocked loop": { pause: "block(5)" },
    "frozen child": { pause: "await sleep(5)", harm: (p) => process.kill(p.pipe(), "SIGSTOP") },
    "killed child": { pause: "block(5)", harm: (p) => process.kill(p.pipe(), "SIGKILL") },
  })) {
    test(name, async (t) => {
      const program = start(t, `
        let last = 0;
        await locks.lock("${name}", async (hold) => {
          say("held");
          for (;;) { const at = now(); hold.check(); last = at; ${pause}; }
        }).catch((error) => say(error.name, { last }));`);
      await program.says("held");
      harm?.(program);
      const next = await taken(name);
      heal?.(program);
      assert.ok((await program.says("Lost")).last < next);
    });
  }

  test("a grant waits in the pipe of a frozen program", async (t) => {
    const first = await locks.acquire("stale");
    const program = start(t, `await locks.lock("stale", (hold) => say("inside", { token: hold.token }));`);
    await untilListed(t, program, "stale");
    program.kill("SIGSTOP");
    await first.release();
    await until(t, async () => (await command("history", "stale")).includes(`process ${program.pid},`));

    const token = await locks.lock("stale", (hold) => {
      program.kill("SIGCONT");
      return hold.token;
    });
    assert.ok((await program.says("inside")).token > token);
  });

  test("a long lease survives a long block", async (t) => {
    const program = start(t, `await locks.lock("long block", { once: "k", lease: "1m" }, () => block(20_000));`);
    assert.equal(await program.exited, 0);
    assert.equal(await nextStart("long block"), "Done");
  });

  test("jobs keep their attempts beside a neighbour that blocks", async (t) => {
    const program = start(t, `
      await locks.ready();
      let blocks = 10_000;
      const work = () => { block(blocks); blocks = 0; };
      const jobs = [..."abcdef"].map((name) => locks.lock("neighbour " + name, { once: "k" }, work));
      say("over", { results: (await Promise.allSettled(jobs)).map((result) => result.reason?.name ?? "ran") });`);
    const { results } = await program.says("over");
    assert.deepEqual(results.sort(), ["Lost", "ran", "ran", "ran", "ran", "ran"]);
  });
});

describe("a program ends", options, () => {
  for (const [name, end] of Object.entries({
    SIGKILL: `process.kill(process.pid, "SIGKILL")`,
    exit: "process.exit(0)",
    exception: `closeSync(2); setImmediate(() => { throw new Error(); })`,
  })) {
    test(`a job is not done after ${name}`, async (t) => {
      await start(t, `await locks.lock("${name}", { once: "k" }, () => { ${end}; return forever(); });`).exited;
      assert.equal(await nextStart(name), "NoAttempts");
      assert.equal(await nextStart(name, { attempts: 2 }), "ran");
    });
  }

  test("a killed holder counts as dead, even if a grandchild lives on", async (t) => {
    const program = start(t, `
      import { spawn } from "node:child_process";
      await locks.acquire("dead");
      spawn("sleep", ["600"], { stdio: "inherit" });
      say("held");`);
    await program.says("held");
    const pipe = program.pipe();
    program.kill("SIGKILL");
    await until(t, () => hasEnded(pipe));

    await taken("dead");
    const lines = (await command("history", "dead")).split("\n");
    assert.match(lines.find((line) => line.includes(`process ${program.pid},`)), /died/);
  });

  test("a long lease outlasts its program", async (t) => {
    await start(t, `await locks.lock("leased", { lease: "5m" }, () => process.exit(0));`).exited;
    await assert.rejects(locks.acquire("leased", { wait: "10s" }), conch.NotAcquired);
  });

  test("a killed waiter uses no attempt", async (t) => {
    const first = await locks.acquire("waiter");
    const program = start(t, `await locks.lock("waiter", { once: "k" }, () => {});`);
    await untilListed(t, program, "waiter");
    const pipe = program.pipe();
    program.kill("SIGKILL");
    await until(t, () => hasEnded(pipe));
    await first.release();
    assert.equal(await nextStart("waiter"), "ran");
  });

  test("an exit right after a success leaves the job done", async (t) => {
    await start(t, `await locks.lock("success", { once: "k" }, () => {}); process.exit(0);`).exited;
    assert.equal(await nextStart("success"), "Done");
  });

  test("an exit right after a loss leaves a long lease free", async (t) => {
    const program = start(t, `
      await locks.lock("forced", { lease: "10m" }, (hold) => { say("held"); return untilStopped(hold); })
        .catch((error) => { say(error.name); process.exit(1); });`);
    await program.says("held");
    await command("unlock", "--force", "forced", "--reason", "a test");
    await program.says("Lost");
    await taken("forced");
  });

  test("a hold keeps Node.js alive, and an idle client does not", async (t) => {
    const program = start(t, `
      const hold = await locks.acquire("alive");
      process.on("SIGUSR2", () => hold.release().then(() => say("released")));
      say("held");`);
    await program.says("held");
    const pipe = program.pipe();
    await assert.rejects(locks.acquire("alive", { wait: "7s" }), conch.NotAcquired);

    program.kill("SIGUSR2");
    await program.says("released");
    assert.equal(await program.exited, 0);
    await until(t, () => hasEnded(pipe));
  });

  test("a worker thread that is terminated loses its lock", async (t) => {
    const program = start(t, `
      import { Worker, isMainThread, parentPort } from "node:worker_threads";
      if (isMainThread) {
        const worker = new Worker(import.meta.filename);
        worker.on("message", () => worker.terminate().then(() => say("terminated")));
        await forever();
      }
      await locks.acquire("thread");
      parentPort.postMessage("held");`);
    await program.says("terminated");
    await taken("thread");
  });
});

describe("a program gets a signal", options, () => {
  for (const signal of ["SIGINT", "SIGTERM", "SIGHUP"]) {
    test(`a job that handles ${signal} for all its processes keeps its lock`, async (t) => {
      const program = start(t, `
        const signalled = new Promise((resolve) => process.on("${signal}", resolve));
        await locks.lock("${signal}", { once: "k" }, async () => {
          say("held");
          await signalled;
          await sleep(8000);
        });`);
      await program.says("held");
      process.kill(-program.pid, signal);
      assert.equal(await nextStart(signal), "Done");
      assert.equal(await program.exited, 0);
    });
  }

  test("a signal meets the starting child", async (t) => {
    const program = start(t, `
      process.on("SIGHUP", () => {});
      const run = locks.lock("starting", { once: "k" }, () => say("ran"));
      process.kill(0, "SIGHUP");
      await run;`);
    await program.says("ran");
  });

  test("a program without a handler takes its child along", async (t) => {
    const program = start(t, `await locks.acquire("unhandled"); say("held");`);
    await program.says("held");
    const pipe = program.pipe();
    process.kill(-program.pid, "SIGTERM");
    assert.equal(await program.exited, "SIGTERM");
    await until(t, () => hasEnded(pipe));
  });

  test("a leader that closes its client finishes its work before the next one begins", async (t) => {
    const program = start(t, `
      process.on("SIGTERM", () => locks.close());
      await locks.lead("closing", async (hold) => {
        say("leads");
        await untilStopped(hold).catch(() => sleep(1500));
        say("finished");
      });`);
    await program.says("leads");
    process.kill(-program.pid, "SIGTERM");
    const next = await taken("closing");
    assert.ok((await program.says("finished")).at < next);
    assert.equal(await program.exited, 0);
  });
});

describe("a program lives with its child", options, () => {
  test("a leader and a watch outlast their children", async (t) => {
    const program = start(t, `
      let terms = 0;
      locks.lead("terms", (hold) => hold.setNote("term " + ++terms).then(() => untilStopped(hold)));
      const notes = new Set([undefined, ""]);
      for await (const leader of locks.watchLeader("terms")) {
        if (!notes.has(leader?.note)) say(leader.note);
        notes.add(leader?.note);
      }`);
    for (const term of [1, 2]) {
      await program.says(`term ${term}`);
      process.kill(program.pipe(), "SIGKILL");
    }
    await program.says("term 3");
  });

  test("a frozen child is replaced", async (t) => {
    const program = start(t, `
      await locks.ready();
      say("ready");
      await process.stdin.toArray();
      await locks.lock("replaced", { wait: "1s" }, () => {}).catch((error) => say(error.name));
      await locks.lock("replaced", () => say("held"));`);
    await program.says("ready");
    const pipe = program.pipe();
    process.kill(pipe, "SIGSTOP");
    program.go();
    await program.says("NoPeer");
    await program.says("held");
    await until(t, () => hasEnded(pipe));
  });

  test("the workers of a cluster exclude each other", async (t) => {
    const program = start(t, `
      import cluster from "node:cluster";
      import { once } from "node:events";
      import { readFile, writeFile } from "node:fs/promises";
      const file = import.meta.dirname + "/count";
      const count = async () => Number(await readFile(file, "utf8"));
      if (cluster.isPrimary) {
        await writeFile(file, "0");
        await Promise.all([1, 2, 3].map(() => once(cluster.fork(), "exit")));
        say("counted", { count: await count() });
      } else {
        const increment = async () => writeFile(file, String((await count()) + 1));
        await Promise.all(Array.from({ length: 30 }, () => locks.lock("count", increment)));
        cluster.worker.disconnect();
      }`);
    assert.equal((await program.says("counted")).count, 90);
  });

  test("the label of a program from --eval has no argument", async (t) => {
    const text = `import("${import.meta.resolve("../src/index.ts")}").then(({ Conch }) => new Conch().acquire("eval"))`;
    const program = startNode(t, "-e", text, "postgres://app:swordfish@db");
    await untilListed(t, program, "eval");
    assert.doesNotMatch(await command("why", "eval"), /swordfish/);
  });
});
