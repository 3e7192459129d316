// What the record of a job says.

import assert from "node:assert/strict";
import { test } from "node:test";
import { begin, block, child, conch, newClient, settle, watch } from "./virtual.js";

/** Runs a job until its function has ended. */
async function runJob(work, locks = newClient()) {
  const outcome = await begin(locks.lock("job", { once: "k" }, work));
  await child().grantJob();
  return outcome;
}

test("a job that returns is done before its release", async () => {
  const outcome = await runJob((hold) => hold.key);
  assert.deepEqual(child().all("release"), []);
  await child().answer("complete");
  await child().answer("release");
  assert.equal(outcome.value, "k");
});

test("a job that throws is not done, and the text of its error is not stored", async () => {
  const error = new RangeError("the password is swordfish");
  const outcome = await runJob(() => Promise.reject(error));
  assert.deepEqual(child().all("complete"), []);
  assert.equal(child().last("release").failure, "its function has thrown RangeError; see the program's log");
  await child().answer("release");
  assert.equal(outcome.error, error);
});

test("a job that was told to stop is not done", async () => {
  const locks = newClient();
  const outcome = await runJob(() => void watch(locks.close()), locks);
  assert.deepEqual(child().all("complete"), []);
  await child().answer("release");
  assert.ok(outcome.error instanceof conch.Closed);
});

test("a job that was told to stop can say that it is done", async () => {
  const locks = newClient();
  const outcome = await runJob((hold) => {
    watch(locks.close());
    return hold.complete();
  }, locks);
  await child().answer("complete");
  await child().answer("release");
  assert.deepEqual(outcome, { hasEnded: true, value: undefined });
  assert.equal(child().all("complete").length, 1);
});

test("a job that has outlived its lease is not done", async () => {
  const outcome = await runJob(() => block(5000));
  assert.deepEqual(child().all("complete"), []);
  await child().answer("release");
  assert.ok(outcome.error instanceof conch.Lost);
});

test("a generator is not a job that is done", async () => {
  const outcome = await runJob(async function* () {
    yield;
  });
  assert.deepEqual(child().all("complete"), []);
  await child().answer("release");
  assert.ok(outcome.error instanceof conch.Invalid);
});

test("a job that calls fail is not done, whatever it returns", async () => {
  const outcome = await runJob(async (hold) => {
    hold.fail("the disk is full");
    await assert.rejects(hold.complete(), conch.Invalid);
    return "returned";
  });
  assert.deepEqual(child().all("complete"), []);
  await child().answer("release");
  assert.equal(child().last("release").failure, "the disk is full");
  assert.equal(outcome.value, "returned");
});

test("a success that cannot be recorded is an error", async () => {
  const outcome = await runJob(() => {});
  await child().answer("complete", { error: "FAILED", message: "no majority" });
  await child().answer("release");
  assert.equal(outcome.error?.message, "no majority");
});

test("the end of a block does not make a job done", async () => {
  const job = async () => {
    await using _hold = await newClient().acquire("job", { once: "k" });
  };
  await begin(job());
  await child().grantJob();
  assert.deepEqual(child().requests.map(({ op }) => op), ["acquire", "keep", "release"]);
});

test("the success of a job is written before other code can block", async () => {
  const end = Promise.withResolvers();
  const outcome = await runJob(() => end.promise);
  end.resolve();
  for (let step = 0; step < 50; step++) await end.promise;
  assert.equal(child().all("complete").length, 1);

  block(9000);
  await child().answer("complete");
  await child().answer("release", { error: "LOST" });
  assert.deepEqual(outcome, { hasEnded: true, value: undefined });
});

test("a job that goes on after its success learns of a loss", async () => {
  const outcome = await runJob(async (hold) => {
    await hold.complete();
    block(9000);
  });
  await child().answer("complete");
  await child().answer("release");
  assert.ok(outcome.error instanceof conch.Lost);
});

test("a short job is done before its neighbour blocks", async () => {
  const locks = newClient();
  await begin(locks.lock("short", { once: "k" }, async () => {}));
  await begin(locks.lock("long", { once: "k" }, () => block(10_000)));
  const requests = child().all("acquire");
  child().write(...requests.map(({ id, lock }) => ({ id, lock, token: 7, key: "k" })));
  await settle();
  child().write(...child().all("keep").map(({ id }) => ({ id, valid: 4000 })));
  await settle();
  assert.deepEqual(child().all("complete").map(({ of }) => of), [requests[0].id]);
});

test("a loss hides the abort that it has caused, and keeps any other error as its cause", async () => {
  const own = new Error("the database is down");
  for (const isAbort of [true, false]) {
    const outcome = await runJob((hold) => {
      block(5000);
      throw isAbort ? new Error("aborted", { cause: hold.signal.reason }) : own;
    });
    await child().answer("release");
    assert.ok(outcome.error instanceof conch.Lost);
    assert.equal(outcome.error.cause === own, !isAbort);
  }
});
