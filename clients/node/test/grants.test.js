// When work may begin, and when a wait ends.

import assert from "node:assert/strict";
import { test } from "node:test";
import { begin, block, child, conch, newClient, settle, watch } from "./virtual.js";

const ran = () => "ran";

test("a grant without a promise is confirmed before the work", async () => {
  const work = [];
  await begin(newClient().lock("a", (hold) => work.push(hold.left())));
  await child().grant({ valid: undefined });
  assert.deepEqual(work, []);
  await child().answer("keep", { valid: 4000 });
  assert.deepEqual(work, [4000]);
});

test("a job is confirmed before any other work can block the event loop", async () => {
  await begin(newClient().lock("a", { once: "k" }, ran));
  const nextTurn = new Promise((resolve) => setImmediate(() => resolve(child().all("keep").length)));
  child().write({ id: child().last("acquire").id, lock: "a", token: 7, key: "k" });
  assert.equal(await nextTurn, 1);
});

test("a request to release that comes with the confirmation is passed on", async () => {
  const outcome = await begin(newClient().acquire("a"));
  await child().grant({ valid: undefined });
  await child().answer("keep", { valid: 4000, askedBy: "an operator", reason: "maintenance" });
  assert.equal(outcome.value.asked.aborted, true);
  assert.deepEqual(outcome.value.askedBy, { by: "an operator", reason: "maintenance" });
});

for (const [name, run] of Object.entries({
  lock: (locks, lock, work) => locks.lock(lock, work),
  acquire: async (locks, lock, work) => work(await locks.acquire(lock)),
  lockAll: (locks, lock, work) => locks.lockAll([lock], work),
  acquireAll: async (locks, lock, work) => work(await locks.acquireAll([lock])),
  lead: (locks, lock, work) => locks.lead(lock, work),
})) {
  test(`${name} begins no work under a grant that a neighbour has blocked`, async () => {
    const locks = newClient();
    const began = [];
    for (const lock of ["a", "b"]) {
      const work = () => {
        began.push(lock);
        block(12_000);
      };
      await begin(run(locks, lock, work));
    }

    child().write(...child().all("acquire").map(({ id, lock }) => ({ id, lock, token: 7, valid: 4000 })));
    await settle();
    assert.deepEqual(began, ["a"]);
  });
}

for (const [name, answer] of Object.entries({ old: { valid: 4000 }, expired: { error: "LOST" } })) {
  test(`an ${name} grant is given back before the next request, which has the remaining time`, async () => {
    const outcome = await begin(newClient().lock("a", { once: "k", wait: "1h" }, ran));
    const first = child().last("acquire");
    assert.equal(first.wait, 3_600_000);
    await child().grant({ key: "k", valid: undefined });
    block(3500);
    await child().answer("keep", answer);
    assert.deepEqual(child().requests.map(({ op }) => op), ["acquire", "keep", "cancel"]);
    assert.equal(child().last("cancel").of, first.id);

    await child().answer("cancel");
    assert.equal(child().last("acquire").wait, 3_596_500);
    await child().grantJob();
    await child().answer("complete");
    await child().answer("release");
    assert.equal(outcome.value, "ran");
  });
}

for (const options of [{ wait: "5s" }, { try: true }, { wait: 0 }]) {
  test(`repeated blocks end a call with ${JSON.stringify(options)}`, async () => {
    const outcome = await begin(newClient().lock("a", options, ran));
    block(3300);
    await child().grant();
    block(3300);
    await child().answer("keep", { valid: 4000 });
    await child().answer("cancel");
    assert.ok(outcome.error instanceof conch.NotAcquired);
  });
}

test("an abort rejects at once, and writes cancel at once", async () => {
  const stop = new AbortController();
  const outcome = await begin(newClient().lock("a", { signal: stop.signal }, ran));
  stop.abort();
  assert.equal(child().last("cancel").of, child().last("acquire").id);

  await child().grant();
  assert.equal(outcome.error, stop.signal.reason);
});

test("an abort just after a grant gives that back", async () => {
  const stop = new AbortController();
  const outcome = await begin(newClient().lock("a", { signal: stop.signal }, ran));
  const granted = child().grant();
  stop.abort();
  await granted;
  assert.equal(outcome.error, stop.signal.reason);
  assert.equal(child().last("cancel").of, child().last("acquire").id);
});

test("an abort during the confirmation gives the grant back", async () => {
  const stop = new AbortController();
  const outcome = await begin(newClient().lock("a", { signal: stop.signal }, ran));
  await child().grant({ valid: undefined });
  stop.abort();
  await settle();
  assert.equal(outcome.error, stop.signal.reason);
  assert.equal(child().last("cancel").of, child().last("acquire").id);
});

test("a signal that has aborted before starts no child", async () => {
  const signal = AbortSignal.abort();
  const outcome = await begin(newClient().acquire("a", { signal }));
  assert.equal(outcome.error, signal.reason);
  assert.equal(child(), undefined);
});

test("the signal of a call does not stop its work", async () => {
  const stop = new AbortController();
  const outcome = await begin(newClient().lock("a", { signal: stop.signal }, (hold) => {
    stop.abort();
    return hold.signal.aborted;
  }));
  await child().grant();
  await child().answer("release");
  assert.equal(outcome.value, false);
  assert.deepEqual(child().all("cancel"), []);
});

test("no work begins if the child has died after its grant", async () => {
  const outcome = await begin(newClient().acquire("a"));
  watch(child().grant());
  await child().exit(null, "SIGKILL");
  assert.ok(outcome.error instanceof conch.NoPeer);
});
