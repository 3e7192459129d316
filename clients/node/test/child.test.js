// A child that dies, freezes or does not start, and the end of a client.

import assert from "node:assert/strict";
import { test } from "node:test";
import { acquire, begin, block, child, conch, newClient, pass, settle, starts } from "./virtual.js";

test("the death of the child ends its holds and calls, and the next call starts another", async () => {
  const locks = newClient();
  const hold = await acquire(locks, "a");
  const waiter = await begin(locks.acquire("b"));
  child().emit("close", null, "SIGKILL");
  assert.throws(() => hold.check(), conch.Lost);

  await settle();
  assert.ok(waiter.error instanceof conch.NoPeer);
  await assert.rejects(hold.release(), conch.Lost);
  await acquire(locks, "a");
  assert.equal(starts(), 2);
});

test("any number of calls share one child", async () => {
  const locks = newClient();
  for (const name of ["a", "b", "c"]) await acquire(locks, name);
  assert.equal(starts(), 1);
});

test("a frozen child is killed after ten ticks", async () => {
  const outcome = await begin(newClient().acquire("a"));
  await pass(9000);
  assert.equal(child().isKilled, false);
  await pass(1000);
  assert.equal(child().isKilled, true);
  assert.ok(outcome.error instanceof conch.NoPeer);
});

test("neither a long wait nor a blocked event loop looks like a frozen child", async () => {
  const outcome = await begin(newClient().acquire("a"));
  for (let round = 0; round < 5; round++) {
    block(60_000);
    await pass(6000);
    child().write({ id: child().pings.at(-1).id });
  }
  assert.equal(child().pings.length, 6);
  assert.equal(outcome.hasEnded, false);
});

test("a long lease outlasts a frozen child, and other calls do not wait for that", async () => {
  const locks = newClient();
  const hold = await acquire(locks, "a", { valid: 60_000 });
  const waiter = await begin(locks.acquire("b", { wait: "1s" }));
  await pass(20_000);
  assert.equal(hold.left(), 40_000);
  assert.ok(waiter.error instanceof conch.NoPeer);
  assert.equal(child().last("cancel").of, child().last("acquire").id);
});

test("the release of a lock does not wait for a frozen child that has a long lease", async () => {
  const warnings = [];
  const locks = newClient({ onWarning: (text) => warnings.push(text) });
  const long = await acquire(locks, "long", { valid: 60_000 });
  const note = await begin(long.setNote("n"));
  const release = await begin((await acquire(locks, "short")).release());
  await pass(20_000);
  assert.deepEqual(release, { hasEnded: true, value: undefined });
  assert.match(warnings.join(), /"short" may stay taken/);
  assert.equal(note.hasEnded, false);
  assert.equal(long.left(), 40_000);
});

test("a program under pm2 has the name of its own script", async (t) => {
  t.mock.property(process, "env", { pm_exec_path: "/app/shop.js" });
  for (const [script, name] of [["/pm2/ProcessContainerFork.js", "shop.js"], ["/app/worker.js", "worker.js"]]) {
    const argv = t.mock.property(process, "argv", ["node", script]);
    await begin(newClient().acquire("a"));
    argv.mock.restore();
    assert.ok(child().args.includes(`--program=${name}`), child().args.join(" "));
  }
});

test("a signal that kills the starting child costs no call", async () => {
  const outcome = await begin(newClient().acquire("a"));
  await child().exit(null, "SIGHUP");
  await child().grant();
  assert.equal(outcome.value?.token, 7);
});

test("no call is repeated for a child that may have read it", async () => {
  for (const [hasAnswered, signal] of [[true, "SIGTERM"], [false, "SIGKILL"]]) {
    const outcome = await begin(newClient().acquire("a", { once: "k" }));
    if (hasAnswered) child().write({ id: child().pings[0].id });
    await child().exit(null, signal);
    assert.ok(outcome.error instanceof conch.NoPeer, signal);
  }
});

test("a command that always dies of a signal is not started for ever", async () => {
  const outcome = await begin(newClient().acquire("a"));
  for (let start = 0; start < 5; start++) await child().exit(null, "SIGTERM");
  assert.ok(outcome.error instanceof conch.NoPeer);
});

test("a failed start says why", async () => {
  for (const [complaint, name, message] of [
    ['conch: unknown command "pipe"\n', "Unsupported", /too old/],
    ["conch: the credential is damaged\n", "ConchError", /^the credential is damaged/],
  ]) {
    const outcome = await begin(newClient().ready());
    child().stderr.emit("data", complaint);
    await child().exit(64, null);
    assert.equal(outcome.error.name, name);
    assert.match(outcome.error.message, message);
  }
});

test("a command that prints something else is killed", async () => {
  for (const line of ["usage: conch\n", "null\n", "7\n"]) {
    const outcome = await begin(newClient().ready());
    child().stdout.emit("data", line);
    await settle();
    assert.ok(outcome.error instanceof conch.Unsupported);
    assert.equal(child().isKilled, true);
  }
});

test("warnings arrive, even those from before the first answer", async () => {
  const warnings = [];
  await begin(newClient({ onWarning: (text) => warnings.push(text) }).ready());
  child().stderr.emit("data", "early\nla");
  await child().answer("ready");
  child().stderr.emit("data", "te\n");
  await settle();
  assert.deepEqual(warnings, ["early", "late"]);
});

test("warnings lack the prefix of the command", async () => {
  const warnings = [];
  await begin(newClient({ onWarning: (text) => warnings.push(text) }).ready());
  child().stderr.emit("data", "conch: warning: early\n");
  await child().answer("ready");
  child().stderr.emit("data", "conch: warning: late\nconch: see conch: warning: x\n");
  await settle();
  assert.deepEqual(warnings, ["early", "late", "see conch: warning: x"]);
});

test("the credential is in no argument of the child", async () => {
  await begin(newClient({ credential: "swordfish" }).ready());
  assert.doesNotMatch(child().args.join(" "), /swordfish/);
  assert.equal(child().env.CONCH_CREDENTIAL, "swordfish");
});

test("an argument of a program from --eval is in no argument of the child", async (t) => {
  t.mock.property(process, "execArgv", ["-e", "program"]);
  t.mock.property(process, "argv", ["node", "swordfish"]);
  await begin(newClient().ready());
  assert.deepEqual(child().args, ["pipe", "--program=node"]);
});

test("an error without a class keeps its code", async () => {
  const outcome = await begin(newClient().note("a"));
  await child().answer("note", { error: "OTHER_LIMIT", message: "why" });
  assert.deepEqual([outcome.error.name, outcome.error.code], ["ConchError", "OTHER_LIMIT"]);
});

test("close stops waits and work, and waits for the releases", async () => {
  const locks = newClient();
  const hold = await acquire(locks, "a", { valid: 60_000 });
  const waiter = await begin(locks.acquire("b"));
  const closing = await begin(locks.close({ wait: "30s" }));
  assert.ok(waiter.error instanceof conch.Closed);
  assert.ok(hold.signal.reason instanceof conch.Closed);

  await pass(29_000);
  assert.ok(hold.left() > 0);
  await begin(hold.release());
  assert.equal(closing.hasEnded, false);
  await child().answer("release");
  assert.deepEqual(closing, { hasEnded: true, value: undefined });
  await assert.rejects(locks.acquire("a"), conch.Closed);
});

test("close releases no lock for its holder", async () => {
  const locks = newClient();
  const hold = await acquire(locks, "a", { valid: 60_000 });
  const closing = await begin(locks.close());
  await pass(10_000);
  assert.deepEqual([...child().all("release"), ...child().all("cancel")], []);
  assert.ok(closing.error instanceof conch.StillRunning);
  assert.equal(hold.left(), 0);
});

test("close gives back a grant that has just arrived", async () => {
  const locks = newClient();
  const outcome = await begin(locks.acquire("a"));
  const granted = child().grant();
  await begin(locks.close());
  await granted;
  assert.ok(outcome.error instanceof conch.Closed);
  assert.equal(child().last("cancel").of, child().last("acquire").id);
});
