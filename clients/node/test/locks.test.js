// The package with the real command and a real peer.

import assert from "node:assert/strict";
import { once } from "node:events";
import { createServer } from "node:net";
import { after, test } from "node:test";
import * as conch from "../src/index.ts";
import { localPeer } from "../src/testing.ts";
import { command, slow } from "./programs.js";

const peer = await localPeer();
const locks = new conch.Conch({ onWarning() {} });
after(() => peer.close());

const nothing = () => {};

test("a lock excludes others, and its tokens grow", async () => {
  const first = await locks.acquire("plain");
  await assert.rejects(locks.lock("plain", { try: true }, nothing), conch.Taken);
  await assert.rejects(locks.lock("plain", { wait: 0 }, nothing), conch.Taken);
  await assert.rejects(locks.lock("plain", { wait: 50 }, nothing), conch.NotAcquired);
  await first.release();
  assert.ok((await locks.lock("plain", (hold) => hold.token)) > first.token);
});

test("readers and slots share a lock", async () => {
  await using first = await locks.acquire("readers", { shared: true });
  await using second = await locks.acquire("readers", { shared: true });
  assert.equal(second.lowest, first.token);

  await using _two = await locks.acquire("slots", { slots: 3, take: 2 });
  await using _one = await locks.acquire("slots", { slots: 3 });
  await assert.rejects(locks.acquire("slots", { slots: 3, wait: "50ms" }), conch.NotAcquired);
});

test("a lease is as long as the program has asked for", async () => {
  assert.ok((await locks.lock("long", { lease: "10m" }, (hold) => hold.left())) > 300_000);
});

for (const job of [
  { once: "k" },
  { every: "month", zone: "Europe/Berlin", at: "3h", hungAfter: "1h" },
  { every: "168h" },
  { schedule: "0 0 1 1 *", grace: 3_600_000 },
]) {
  test(`a job with ${JSON.stringify(job)} succeeds once`, async () => {
    const name = `job ${Object.values(job)[0]}`;
    await assert.rejects(locks.lock(name, job, () => Promise.reject(new RangeError())), RangeError);
    await assert.rejects(locks.lock(name, job, nothing), conch.NoAttempts);
    const key = await locks.lock(name, { ...job, attempts: 2 }, (hold) => hold.key);
    await assert.rejects(locks.lock(name, job, nothing), { name: "Done", key });
  });
}

test("a job's record has the reason from fail, and only the name of an error", async () => {
  await locks.lock("explained", { once: "k" }, (hold) => hold.fail("the disk\nis full"));
  assert.match(await command("jobs", "explained"), /the disk.*\s*is full/);

  await assert.rejects(locks.lock("thrown", { once: "k" }, () => Promise.reject(new RangeError("swordfish"))));
  const shown = (await command("jobs", "thrown")) + (await command("history", "thrown"));
  assert.match(shown, /RangeError/);
  assert.doesNotMatch(shown, /swordfish/);
});

test("under await using, only complete makes a job done, even if it is not awaited", async () => {
  const job = async (name, finish) => {
    await using hold = await locks.acquire(name, { once: "k" });
    return finish(hold);
  };
  await job("unfinished", nothing);
  await assert.rejects(job("unfinished", nothing), conch.NoAttempts);
  await job("finished", (hold) => hold.complete());
  await assert.rejects(job("finished", nothing), conch.Done);
});

test("the last note stays with its lock", async () => {
  const note = "zw\u00f6lf\n\u2028\u{1f512}";
  assert.equal(await locks.note("noted"), "");
  await locks.lock("noted", (hold) => Promise.all(["1", "2", note].map((text) => hold.setNote(text))));
  assert.equal(await locks.lock("noted", (hold) => hold.note()), note);
  assert.equal(await locks.note("noted"), note);
});

test("a wrong name, note or option fails only its own call", async () => {
  await using hold = await locks.acquire("bystander");
  for (const name of ["", "a\nb", "x".repeat(70_000), "x".repeat(2 << 20)]) {
    await assert.rejects(locks.lock(name, nothing), { name: "Invalid", code: "INVALID" });
  }
  for (const options of [{ slots: 0 }, { once: "" }, { once: "k", every: "day" }, { attempts: 2 }, { lease: "5" }]) {
    await assert.rejects(locks.lock("wrong", options, nothing), conch.Invalid, JSON.stringify(options));
  }
  await assert.rejects(hold.setNote("x".repeat(4097)), conch.Invalid);
  hold.check();
});

test("the package and the command agree on the spelling of names", async () => {
  const spellings = {
    "m\u00fcller": ["mu\u0308ller", " m\u00fcller\u3000", "\u0085m\u00fcller\n"],
    "a-b c": ["a\u2010b\u00a0c", "a\u2011b\u2003c\u{e0100}"],
    "\u2764": ["\u2764\ufe0f"],
    " ": ["\t\u00a0"],
    ["\u0958".repeat(60)]: [], // Its composed form would be too long.
  };
  for (const [name, others] of Object.entries(spellings)) {
    for (const typed of [name, ...others]) {
      assert.equal(await locks.lock(typed, (hold) => hold.lock), name);
      assert.equal(await locks.lockAll([typed, name], (holds) => holds.hold(typed).lock), name);
    }
  }
});

test("callers that name their locks in different orders do not block each other", async () => {
  const orders = Array.from({ length: 40 }, (_, i) => (i % 2 ? ["x", "y", "z"] : new Set(["z", "y", "x"])));
  const tokens = await Promise.all(orders.map((names) => locks.lockAll(names, (holds) => holds.hold("y").token)));
  assert.equal(new Set(tokens).size, orders.length);

  await using _hold = await locks.acquire("y");
  await assert.rejects(locks.acquireAll(["x", "y"], { try: true }), conch.Taken);
  await locks.lock("x", { try: true }, nothing);
});

test("a nested request fails, unless it is detached or has outlived the hold", async () => {
  const released = Promise.withResolvers();
  const later = await locks.lock("nested", async () => {
    await assert.rejects(locks.lock(" nested", { wait: "5s" }, nothing), conch.SelfDeadlock);
    await assert.rejects(locks.lockAll(["a", "nested"], { wait: "5s" }, nothing), conch.SelfDeadlock);
    return [
      conch.detached(() => locks.lock("nested", () => "detached")),
      released.promise.then(() => locks.lock("nested", () => "outlived")),
    ];
  });
  released.resolve();
  assert.deepEqual(await Promise.all(later), ["detached", "outlived"]);
});

test("cancels that race with grants leave no lock and use no attempt", async () => {
  for (let round = 0; round < 60; round++) {
    const name = `race ${round}`;
    const options = round % 2 ? { once: "k" } : {};
    const stop = new AbortController();
    const call = locks.lock(name, { ...options, signal: stop.signal }, () => "ran").catch((error) => error);
    for (let turn = 0; turn < round * 10; turn++) await new Promise(setImmediate);
    stop.abort();

    const first = await call;
    assert.ok(first === "ran" || first === stop.signal.reason, first);
    const next = await locks.lock(name, { ...options, wait: "30s" }, () => "ran").catch((error) => error.name);
    assert.equal(next, first === "ran" && options.once ? "Done" : "ran");
  }
});

test("5,000 callers with one signal take turns", { skip: slow }, async () => {
  const { signal } = new AbortController();
  const inside = new Set();
  const visit = async ({ lock }) => {
    assert.ok(!inside.has(lock));
    inside.add(lock);
    await new Promise(setImmediate);
    inside.delete(lock);
  };
  await Promise.all(Array.from({ length: 5000 }, (_, i) => locks.lock(`crowd ${i % 10}`, { signal }, visit)));
});

test("a watch follows a leader, which gives way when it is asked to", async () => {
  const watch = locks.watchLeader("led");
  assert.deepEqual(await watch.next(), { done: false, value: undefined });
  const led = locks.lead("led", { label: "the first" }, async (hold) => {
    const asked = once(hold.asked, "abort");
    await hold.setNote("here");
    await asked;
    return hold.askedBy.reason;
  });

  for await (const leader of watch) {
    if (leader?.note !== "here") continue;
    assert.equal(leader.label, "the first");
    break;
  }
  await command("ask", "led", "--reason", "maintenance");
  assert.equal(await led, "maintenance");
});

test("the history shows that a leader has failed", async () => {
  await assert.rejects(locks.lead("failing", () => Promise.reject(new RangeError("swordfish"))), RangeError);
  assert.match(await command("history", "failing"), /function failed/);
});

test("ready tells a working peer from a missing peer and a missing command", async () => {
  await locks.ready();
  await using nowhere = new conch.Conch({ addr: `${peer.addr}.missing`, onWarning() {} });
  await assert.rejects(nowhere.ready(), conch.NoPeer);
  await using missing = new conch.Conch({ binary: "./missing" });
  await assert.rejects(missing.ready(), { name: "Unsupported", message: /missing.*CONCH_BINARY/ });
});

test("a missing peer does not look like a busy lock", async () => {
  await using nowhere = new conch.Conch({ addr: `${peer.addr}.missing`, onWarning() {} });
  await assert.rejects(nowhere.lock("a", { wait: 300 }, nothing), conch.NoPeer);
  await assert.rejects(nowhere.lock("a", { try: true }, nothing), conch.NoPeer);
});

test("a damaged credential is reported, and not shown", async () => {
  // A Unix socket needs no credential.
  await using server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
  await once(server, "listening");
  const addr = `127.0.0.1:${server.address().port}`;

  for (const credential of ["swordfish", "swordfish\0"]) {
    await using client = new conch.Conch({ addr, credential });
    await assert.rejects(client.ready(), { name: "ConchError", message: /^(?!.*swordfish)/s });
  }
});

test("mock timers do not end a call", async (t) => {
  t.mock.timers.enable();
  await using client = new conch.Conch({ addr: peer.addr });
  const run = client.lock("mocked", { schedule: "0 3 * * *" }, () => "ran");
  t.mock.timers.tick(24 * 3_600_000);
  assert.equal(await run, "ran");
});
