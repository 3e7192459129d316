import assert from "node:assert/strict";
import { existsSync } from "node:fs";
import { dirname } from "node:path";
import { test } from "node:test";
import { Closed, Conch, Taken } from "../src/index.ts";
import { localPeer } from "../src/testing.ts";
import { command, start, until } from "./programs.js";

const stateOf = ({ addr }) => dirname(addr.slice("unix:".length));
const options = { timeout: 120_000, skip: process.platform === "win32" };

test("a client without an address follows each test peer, and is afterwards as it was", options, async () => {
  process.env.CONCH_CREDENTIAL = "of another cluster";
  const before = { ...process.env };
  const locks = new Conch();
  await locks.close();

  const outer = await localPeer();
  assert.equal(process.env.CONCH_CREDENTIAL, undefined);
  await locks.acquire("a");
  await using fixed = new Conch({ addr: outer.addr });

  const inner = await localPeer();
  const hold = await locks.acquire("a", { try: true });
  await assert.rejects(fixed.acquire("a", { try: true }), Taken);

  await outer.close();
  assert.equal(process.env.CONCH_ADDR, inner.addr);
  hold.check();
  await inner.close();
  assert.equal(hold.left(), 0);

  assert.deepEqual({ ...process.env }, before);
  assert.deepEqual([outer, inner].map(stateOf).filter(existsSync), []);
  await assert.rejects(locks.acquire("a"), Closed);
  delete process.env.CONCH_CREDENTIAL;
});

for (const [name, end] of Object.entries({ "is killed": `process.kill(process.pid, "SIGKILL")`, "forgets it": "" })) {
  test(`a peer ends with a test that ${name}`, options, async (t) => {
    const program = start(t, `say("ready", await localPeer()); ${end}`);
    const peer = await program.says("ready");
    await program.exited;
    await until(t, () => !existsSync(stateOf(peer)));
    assert.match(await command("status", "--addr", peer.addr), /no peer/i);
  });
}

test("a missing command is reported", async () => {
  await assert.rejects(localPeer({ binary: "./missing" }), { name: "ConchError", message: /missing.*CONCH_BINARY/ });
});
