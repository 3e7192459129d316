import assert from "node:assert/strict";
import { test } from "node:test";
import { begin, block, child, conch, newClient, pass, settle } from "./virtual.js";

const locksAsked = () => child().all("acquire").map(({ lock }) => lock);

test("locks are taken one by one, each once, in the order of their normalized bytes", async () => {
  const names = ["\u{1f512}", "\uff21", "mu\u0308ller", " z", "m\u00fcller", "a\u2011b\ufe0f\u00a0c\u0085", "mz"];
  const outcome = await begin(newClient().acquireAll(names));
  for (let count = 1; count <= 6; count++) {
    assert.equal(locksAsked().length, count);
    await child().grant({ token: count });
  }
  assert.deepEqual(locksAsked(), ["a-b c", "mz", "m\u00fcller", "z", "\uff21", "\u{1f512}"]);
  assert.deepEqual(Array.from(outcome.value, (hold) => hold.lock), locksAsked());
  assert.equal(outcome.value.hold("mu\u0308ller ").token, 3);
  assert.throws(() => outcome.value.hold("other"), conch.Invalid);
});

test("a name that the child spells differently is refused, and its lock is given back", async () => {
  const outcome = await begin(newClient().acquireAll(["a", "b"]));
  await child().grant({ lock: "c" });
  await child().answer("cancel");
  assert.ok(outcome.error instanceof conch.Invalid);
  assert.deepEqual(locksAsked(), ["a"]);
});

test("one wait covers all locks, and a refusal gives the others back", async () => {
  const outcome = await begin(newClient().acquireAll(["a", "b"], { wait: "1s" }));
  block(400);
  await child().grant();
  const [first, second] = child().all("acquire");
  assert.equal(second.wait, 600);

  await child().answer("acquire", { error: "NOT_ACQUIRED" });
  assert.equal(child().last("cancel").of, first.id);
  assert.equal(outcome.hasEnded, false);
  await child().answer("cancel");
  assert.ok(outcome.error instanceof conch.NotAcquired);
});

test("a loss ends the wait for further locks", async () => {
  const outcome = await begin(newClient().acquireAll(["a", "b"]));
  await child().grant();
  await pass(50);
  await child().answer("keep", { error: "LOST" });
  assert.equal(outcome.error?.lock, "a");
  const ids = child().all("acquire").map(({ id }) => id);
  assert.deepEqual(child().all("cancel").map(({ of }) => of).sort(), ids);
});

test("no work begins if an earlier lock has expired unnoticed", async () => {
  let hasBegun = false;
  await begin(newClient().lockAll(["a", "b"], () => (hasBegun = true)));
  await child().grant();
  block(5000);
  await child().grant({ valid: 60_000 });
  assert.equal(hasBegun, false);
  assert.equal(child().all("cancel").length, 2);
});

test("the loss of one lock stops the work under all", async () => {
  const outcome = await begin(newClient().acquireAll(["a", "b"]));
  await child().grant({ valid: 60_000 });
  await child().grant();
  const holds = outcome.value;
  assert.deepEqual([holds.left(), holds.signal.aborted], [4000, false]);

  block(4000);
  assert.equal(holds.signal.reason?.lock, "b");
  assert.throws(() => holds.check(), conch.Lost);

  const release = await begin(holds.release());
  const [ofLost, ofOther] = child().all("release");
  child().write({ id: ofLost.id });
  await settle();
  assert.equal(release.hasEnded, false);
  child().write({ id: ofOther.id });
  await settle();
  assert.ok(release.error instanceof conch.Lost);
});
