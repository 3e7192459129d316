// Slips of programs without types. None of them may reach the child.

import assert from "node:assert/strict";
import { test } from "node:test";
import { acquire, begin, child, conch, newClient } from "./virtual.js";

const work = () => {};

for (const [name, slip] of Object.entries({
  "an undefined once": (locks) => locks.lock("a", { once: undefined }, work),
  "an undefined every": (locks) => locks.lock("a", { every: undefined }, work),
  "an undefined schedule": (locks) => locks.lock("a", { schedule: undefined }, work),
  "a key that is null": (locks) => locks.lock("a", { once: null }, work),
  "a key that is a date": (locks) => locks.lock("a", { once: new Date() }, work),
  "a misspelt option": (locks) => locks.lock("a", { onse: "k" }, work),
  "a field of the protocol": (locks) => locks.lock("a", { id: 1 }, work),
  "a lease of NaN": (locks) => locks.lock("a", { lease: NaN }, work),
  "an endless lease": (locks) => locks.lock("a", { lease: Infinity }, work),
  "a negative wait": (locks) => locks.lock("a", { wait: -1 }, work),
  "a wait without a unit": (locks) => locks.lock("a", { wait: "5" }, work),
  "a wait with a wrong unit": (locks) => locks.lock("a", { wait: "1h5x" }, work),
  "a controller for a signal": (locks) => locks.lock("a", { signal: new AbortController() }, work),
  "a signal for the options": (locks) => locks.lock("a", new AbortController().signal, work),
  "options after the work": (locks) => locks.lock("a", work, { once: "k" }),
  "no work": (locks) => locks.lock("a"),
  "work for acquire": (locks) => locks.acquire("a", work),
  "options and work for acquire": (locks) => locks.acquire("a", {}, work),
  "no name": (locks) => locks.lock(undefined, work),
  "half of a surrogate pair": (locks) => locks.lock("\ud800", work),
  "options after the function": (locks) => locks.lock("a", work, { once: "k" }),
  "a string for several names": (locks) => locks.lockAll("ab", work),
  "a job with several locks": (locks) => locks.lockAll(["a"], { once: "k" }, work),
  "a wait for a leader": (locks) => locks.lead("a", { wait: 1 }, work),
  "a number for close": (locks) => locks.close(30_000),
  "an address for the options": async () => new conch.Conch("unix:/nowhere"),
  "an unknown setting": async () => new conch.Conch({ address: "unix:/nowhere" }),
})) {
  test(`${name} is refused`, async () => {
    const outcome = await begin(slip(newClient()));
    assert.ok(outcome.error instanceof conch.Invalid, outcome.error);
    assert.deepEqual(child()?.requests ?? [], []);
  });
}

test("options reach the child, also from a getter", async () => {
  class Nightly {
    lease = "5m";
    label = undefined;
    wait = "1d1h0.5m";
    get once() {
      return "k";
    }
  }
  await begin(newClient().acquire("a", new Nightly()));
  const { id: _, ...request } = child().last("acquire");
  assert.deepEqual(request, { op: "acquire", lock: "a", lease: "5m", once: "k", wait: 90_030_000 });
});

test("an undefined note does not erase the note", async () => {
  const hold = await acquire(newClient(), "a");
  const outcome = await begin(hold.setNote(undefined));
  assert.ok(outcome.error instanceof conch.Invalid);
});

test("release stores no argument", async () => {
  const hold = await acquire(newClient(), "a");
  await begin(hold.release(new Error("the password is swordfish")));
  assert.equal(child().last("release").failure, undefined);
});

test("only a job has a result", async () => {
  const hold = await acquire(newClient(), "a");
  assert.throws(() => hold.fail("why"), conch.Invalid);
  await assert.rejects(hold.complete(), conch.Invalid);
});
