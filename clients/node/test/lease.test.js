// How long a program believes in its lock.

import assert from "node:assert/strict";
import { test } from "node:test";
import {
  acquire, begin, block, child, conch, keepsNodeAlive, newClient, pass, setWallClock, settle, suspend, watch,
} from "./virtual.js";

test("a grant counts from before its request", async () => {
  const outcome = await begin(newClient().acquire("a"));
  block(1000);
  await child().grant({ valid: 4000 });
  assert.equal(outcome.value.left(), 3000);
});

test("a renewal counts from before its request", async () => {
  const hold = await acquire(newClient(), "a");
  await pass(50);
  block(3000);
  await child().answer("keep", { valid: 6000 });
  assert.equal(hold.left(), 3000);
  assert.equal(child().all("keep").length, 2);
});

test("a short hold needs no renewal", async () => {
  const hold = await acquire(newClient(), "a");
  await pass(20);
  watch(hold.release());
  await pass(100);
  assert.deepEqual(child().requests.map(({ op }) => op), ["acquire", "release"]);
});

test("a short block costs nothing", async () => {
  const hold = await acquire(newClient(), "a");
  block(2000);
  await pass(0);
  await child().answer("keep", { valid: 5000 });
  await pass(4000);
  assert.equal(hold.left(), 1000);
});

for (const [name, hasNoticed] of Object.entries({
  left: (hold) => hold.left() === 0,
  signal: (hold) => hold.signal.reason instanceof conch.Lost,
  check(hold) {
    assert.throws(() => hold.check(), { name: "Lost", code: "LOST", lock: "a", token: 7 });
    return true;
  },
})) {
  test(`${name} reads the clock after a block`, async () => {
    const hold = await acquire(newClient(), "a");
    block(4000);
    assert.ok(hasNoticed(hold));
  });
}

for (const valid of [30, 4000]) {
  test(`the signal aborts at the deadline of ${valid} ms behind a frozen child`, async () => {
    const { signal } = await acquire(newClient(), "a", { valid });
    await pass(valid - 1);
    assert.equal(signal.aborted, false);
    await pass(1);
    assert.ok(signal.reason instanceof conch.Lost);
  });
}

test("a loss is final", async () => {
  const hold = await acquire(newClient(), "a");
  await pass(4000);
  await child().answer("keep", { valid: 60_000 });
  assert.equal(hold.left(), 0);
  assert.equal(child().all("keep").length, 1);
});

test("a refused renewal is a loss", async () => {
  const hold = await acquire(newClient(), "a");
  await pass(50);
  await child().answer("keep", { error: "LOST", message: "an operator has ended it" });
  assert.throws(() => hold.check(), { name: "Lost", message: 'lock "a": an operator has ended it' });
});

const onLinux = { skip: process.platform !== "linux" };

test("a suspend ends a hold, and a step of the wall clock does not", onLinux, async () => {
  const hold = await acquire(newClient(), "a");
  for (const change of [3_600_000, -7_200_000]) {
    setWallClock(change);
    assert.equal(Math.round(hold.left()), 4000);
  }
  suspend(60_000);
  assert.equal(hold.left(), 0);
});

test("a lost hold is released only by its holder, who waits for the answer", async () => {
  const hold = await acquire(newClient(), "a");
  await pass(5000);
  assert.deepEqual(child().all("release"), []);

  const release = await begin(hold.release());
  assert.equal(child().last("release").lost, true);
  assert.equal(release.hasEnded, false);
  await child().answer("release");
  assert.ok(release.error instanceof conch.Lost);
});

test("a release notices a loss that no timer has reported", async () => {
  const hold = await acquire(newClient(), "a");
  block(4000);
  const release = await begin(hold.release());
  await child().answer("release");
  assert.ok(release.error instanceof conch.Lost);
});

test("a release reports a loss that only the child knows of", async () => {
  const hold = await acquire(newClient(), "a");
  const release = await begin(hold.release());
  await child().answer("release", { error: "LOST", message: "it was ended by force" });
  assert.ok(release.error instanceof conch.Lost);
});

test("a released hold has ended before the child answers", async () => {
  const hold = await acquire(newClient(), "a");
  await pass(50);
  const releases = [watch(hold.release()), watch(hold.release())];
  assert.equal(hold.left(), 0);
  assert.throws(() => hold.check(), conch.Unlocked);

  await settle();
  await child().answer("keep", { error: "CANCELED" });
  await child().answer("release");
  assert.deepEqual(releases, Array.from(releases, () => ({ hasEnded: true, value: undefined })));
  assert.equal(child().all("release").length, 1);
});

test("a request to release does not end the hold", async () => {
  const hold = await acquire(newClient(), "a");
  const { asked } = hold;
  await pass(50);
  await child().answer("keep", { valid: 4000, askedBy: "an operator" });
  assert.equal(asked.aborted, true);
  assert.deepEqual(hold.askedBy, { by: "an operator", reason: "" });
  assert.equal(hold.signal.aborted, false);
});

test("only calls and holds keep Node.js alive", async () => {
  const hold = await acquire(newClient(), "a");
  child().write({ id: child().pings[0].id });
  assert.equal(keepsNodeAlive(), true);

  await begin(hold.release());
  assert.equal(keepsNodeAlive(), true);
  await child().answer("release");
  assert.equal(keepsNodeAlive(), false);
});
