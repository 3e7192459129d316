// Runs programs that use the package, and the conch command.

import { execFile, execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { setTimeout as sleep } from "node:timers/promises";
import { promisify } from "node:util";

/** Is the option skip of a test that takes more than a few seconds. */
export const slow = ["all", "deep"].includes(process.env.CONCH_TESTS) ? false : "set CONCH_TESTS=all to run it";

const PRELUDE = `
  import { closeSync, writeSync } from "node:fs";
  import { setTimeout as sleep } from "node:timers/promises";
  import * as conch from "${import.meta.resolve("../src/index.ts")}";
  import { localPeer } from "${import.meta.resolve("../src/testing.ts")}";
  const locks = new conch.Conch({ onWarning() {} });
  const now = () => Number(process.hrtime.bigint()) / 1e6;
  const say = (word, more) => writeSync(1, JSON.stringify({ word, at: now(), ...more }) + "\\n");
  const block = (ms) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ms);
  const untilStopped = ({ signal }) => sleep(1e9, null, { signal });
  const forever = () => sleep(1e9);
`;

/** Returns milliseconds by a clock that all processes share. */
export const now = () => Number(process.hrtime.bigint()) / 1e6;

/** Runs the conch command, and returns its output, also if its exit code reports a failed job. */
export async function command(...args) {
  const run = promisify(execFile)(process.env.CONCH_BINARY || "conch", args);
  const { stdout, stderr } = await run.catch((error) => error);
  return stdout + stderr;
}

/** Returns a directory that is deleted after the test. */
export function tempDir(t) {
  const dir = mkdtempSync(join(tmpdir(), "conch-test-"));
  t.after(() => rmSync(dir, { recursive: true, force: true }));
  return dir;
}

/** Starts a program that has the names of PRELUDE. It leads a process group, which ends with the test. */
export function start(t, text) {
  const file = join(tempDir(t), "program.mjs");
  writeFileSync(file, PRELUDE + text);
  return startNode(t, file);
}

export function startNode(t, ...args) {
  const child = spawn(process.execPath, args, { stdio: ["pipe", "pipe", "inherit"], detached: true });
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const exited = once(child, "exit").then(([code, signal]) => code ?? signal);
  t.after(() => {
    try {
      process.kill(-child.pid, "SIGKILL");
    } catch (error) {
      if (error.code !== "ESRCH") throw error;
    }
  });

  return {
    pid: child.pid,
    exited,
    kill: (signal) => child.kill(signal),
    /** Lets a program go on that waits for its input. */
    go: () => child.stdin.end(),
    /** Returns the next thing that the program says, which must be this word. */
    async says(word) {
      const { value = "{}" } = await lines.next();
      const said = JSON.parse(value);
      if (said.word !== word) throw new Error(`the program has said ${value} instead of "${word}"`);
      return said;
    },
    /** Returns the process ID of its conch pipe. */
    pipe: () => Number(execFileSync("pgrep", ["-P", child.pid, "-f", " pipe "], { encoding: "utf8" })),
  };
}

/** Waits for something that has no event. The time limit of the test ends the wait. */
export async function until(t, condition) {
  while (!(await condition())) await sleep(20, null, { signal: t.signal });
}

/** Reports whether a process on Linux has ended. Its parent may not have collected it yet. */
export function hasEnded(pid) {
  try {
    return /\) Z /.test(readFileSync(`/proc/${pid}/stat`, "utf8"));
  } catch {
    return true;
  }
}
