import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { test } from "node:test";
import { begin, block, child, conch, newClient, pass, settle, untilStopped } from "./virtual.js";

const fails = () => Promise.reject(new Error("the password is swordfish"));

for (const [name, end] of Object.entries({ returns: () => "over", throws: fails })) {
  test(`a leader that ${name} after a loss is a candidate again`, async () => {
    const outcome = await begin(newClient().lead("a", () => {
      block(5000);
      return end();
    }));
    await child().grant();
    await child().answer("release");
    assert.equal(outcome.hasEnded, false);
    assert.deepEqual(child().all("acquire").map(({ leader }) => leader), [true, true]);
  });
}

test("a leader that returns ends the candidacy", async () => {
  const outcome = await begin(newClient().lead("a", () => "over"));
  await child().grant();
  await child().answer("release");
  assert.equal(outcome.value, "over");
});

test("the loss of another lock is a leader's failure, in the words that alerts look for", async () => {
  const error = new conch.Lost("another lock");
  const outcome = await begin(newClient().lead("a", () => Promise.reject(error)));
  await child().grant();
  await child().answer("release");
  assert.equal(outcome.error, error);

  const go = readFileSync(new URL("../../../internal/text/leadend/leadend.go", import.meta.url), "utf8");
  assert.equal(child().last("release").failure, go.match(/FunctionFailed = "(.*)"/)[1]);
});

test("a leader that was asked to give way has not failed", async () => {
  const outcome = await begin(newClient().lead("a", (hold) => untilStopped({ signal: hold.asked }).catch(fails)));
  await child().grant();
  await pass(50);
  await child().answer("keep", { valid: 4000, askedBy: "an operator" });
  await child().answer("release");
  assert.equal(child().last("release").failure, undefined);
  assert.match(outcome.error.message, /swordfish/);
});

for (const how of ["signal", "close"]) {
  test(`${how} stops a leader, which keeps the lock until its function has ended`, async () => {
    const locks = newClient();
    const stop = new AbortController();
    const cleanUp = Promise.withResolvers();
    const work = (hold) => untilStopped(hold).finally(() => cleanUp.promise);
    const outcome = await begin(locks.lead("a", { signal: stop.signal }, work));
    await child().grant();
    await begin(how === "close" ? locks.close() : Promise.resolve(stop.abort()));
    assert.deepEqual(child().requests.map(({ op }) => op), ["acquire"]);

    cleanUp.resolve();
    await settle();
    await child().answer("release");
    assert.equal(child().last("release").failure, undefined);
    assert.deepEqual(outcome, { hasEnded: true, value: undefined });
  });
}

test("a candidate outlasts its child and a full peer, and warns once", async () => {
  const warnings = [];
  const outcome = await begin(newClient({ onWarning: (text) => warnings.push(text) }).lead("a", fails));
  await child().answer("acquire", { error: "TOO_MANY", message: "no room" });
  await pass(1000);
  await child().exit(null, "SIGKILL");
  await pass(1000);
  assert.equal(warnings.length, 1);

  await child().answer("acquire", { error: "DENIED" });
  assert.ok(outcome.error instanceof conch.Denied);
});

test("a watch outlasts its child, and shows the leader as silent meanwhile", async () => {
  const stop = new AbortController();
  const seen = [];
  const follow = async () => {
    for await (const leader of newClient().watchLeader("a", { signal: stop.signal })) {
      seen.push(leader && [leader.token, leader.silent]);
    }
  };
  const outcome = await begin(follow());
  await child().answer("leader", { seen: "x" });
  await child().answer("leader", { token: 7, seen: "y" });
  assert.equal(child().last("leader").seen, "y");

  await child().exit(null, "SIGKILL");
  await pass(1000);
  assert.equal(child().last("leader").seen, undefined);
  await child().answer("leader", { token: 7, seen: "y" });
  assert.deepEqual(seen, [undefined, [7, false], [7, true], [7, false]]);

  stop.abort();
  await settle();
  assert.deepEqual(outcome, { hasEnded: true, value: undefined });
});
