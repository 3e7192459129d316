// Loads the package with a clock, timers and a child process that the test controls.

import assert from "node:assert/strict";
import childProcess from "node:child_process";
import { EventEmitter } from "node:events";
import { syncBuiltinESMExports } from "node:module";
import os from "node:os";

const time = { awake: 0, asleep: 0, wall: 1e12 };
const timers = new Set();
const children = [];

class Timer {
  #hasRef = true;
  #isCleared = false;

  constructor(callback, delay, repeats) {
    Object.assign(this, { callback, delay, repeats });
    this.refresh();
  }

  refresh() {
    this.due = time.awake + Math.max(1, this.delay);
    if (!this.#isCleared) timers.add(this);
    return this;
  }

  clear() {
    this.#isCleared = true;
    timers.delete(this);
  }

  ref() {
    this.#hasRef = true;
    return this;
  }

  unref() {
    this.#hasRef = false;
    return this;
  }

  hasRef() {
    return this.#hasRef;
  }
}

class Stream extends EventEmitter {
  setEncoding() {}
  unref() {}
}

/** Plays conch pipe. It answers only when the test says so. */
class FakeChild extends EventEmitter {
  pid = 1;
  stdin = new Stream();
  stdout = new Stream();
  stderr = new Stream();
  /** The requests that the package has written, except pings. */
  requests = [];
  pings = [];
  isKilled = false;

  constructor(args, env) {
    super();
    Object.assign(this, { args, env });
    this.stdin.write = (text) => {
      for (const line of text.trimEnd().split("\n")) {
        const request = JSON.parse(line);
        (request.op === "ping" ? this.pings : this.requests).push(request);
      }
    };
    this.stdin.end = () => queueMicrotask(() => this.emit("close", 0, null));
  }

  unref() {}

  kill() {
    this.isKilled = true;
    queueMicrotask(() => this.emit("close", null, "SIGKILL"));
  }

  /** Returns the written requests of one kind. */
  all(op) {
    return this.requests.filter((request) => request.op === op);
  }

  /** Returns the latest request of one kind. */
  last(op) {
    const request = this.all(op).at(-1);
    assert.ok(request, `the package has not sent ${op}, but ${JSON.stringify(this.requests)}`);
    return request;
  }

  /** Writes answers in one piece. */
  write(...answers) {
    this.stdout.emit("data", answers.map((answer) => JSON.stringify(answer) + "\n").join(""));
  }

  /** Answers the latest request of one kind. */
  answer(op, fields) {
    this.write({ id: this.last(op).id, ...fields });
    return settle();
  }

  /** Grants the latest request for a lock. */
  grant(fields) {
    return this.answer("acquire", { lock: this.last("acquire").lock, token: 7, valid: 4000, ...fields });
  }

  /** Grants the latest request as a job, and confirms that. */
  async grantJob() {
    await this.grant({ key: "k", valid: undefined });
    await this.answer("keep", { valid: 4000 });
  }

  exit(code, signal) {
    this.emit("close", code, signal);
    return settle();
  }
}

childProcess.spawn = (_binary, args, { env }) => {
  children.push(new FakeChild(args, env));
  return children.at(-1);
};
syncBuiltinESMExports();
Date.now = () => time.wall + time.awake + time.asleep;
os.uptime = () => (time.awake + time.asleep) / 1000;

// The package keeps the timers and the clock that it finds when it is loaded.
const real = { setTimeout, clearTimeout, setInterval, clearInterval };
Object.assign(globalThis, {
  setTimeout: (callback, delay) => new Timer(callback, delay, false),
  setInterval: (callback, delay) => new Timer(callback, delay, true),
  clearTimeout: (timer) => timer?.clear(),
  clearInterval: (timer) => timer?.clear(),
});
performance.now = () => time.awake;
export const conch = await import("../src/index.ts");
Object.assign(globalThis, real);
delete performance.now;

/** Returns a client, and forgets the children and timers of earlier tests. */
export function newClient(options) {
  timers.clear();
  children.length = 0;
  return new conch.Conch({ onWarning() {}, ...options });
}

/** Returns the child that was started last. */
export const child = () => children.at(-1);
export const starts = () => children.length;
export const keepsNodeAlive = () => timers.values().some((timer) => timer.hasRef());

/** Lets the package do all that needs neither time nor an answer. */
export async function settle() {
  for (let turn = 0; turn < 6; turn++) await new Promise(setImmediate);
}

/** Lets time pass while the event loop runs. */
export async function pass(milliseconds) {
  const end = time.awake + milliseconds;
  for (;;) {
    await settle();
    const [timer] = [...timers].sort((a, b) => a.due - b.due);
    if (!timer || timer.due > end) break;

    time.awake = Math.max(time.awake, timer.due);
    timers.delete(timer);
    if (timer.repeats) timer.refresh();
    timer.callback();
  }
  time.awake = Math.max(time.awake, end);
}

/** Lets time pass as synchronous work does. */
export function block(milliseconds) {
  time.awake += milliseconds;
}

export function suspend(milliseconds) {
  time.asleep += milliseconds;
}

export function setWallClock(change) {
  time.wall += change;
}

/** Returns an object that shows how a promise has ended, so that a test fails instead of waiting. */
export function watch(promise) {
  const outcome = { hasEnded: false };
  promise.then(
    (value) => Object.assign(outcome, { hasEnded: true, value }),
    (error) => Object.assign(outcome, { hasEnded: true, error }),
  );
  return outcome;
}

/** Is like watch, and lets the call send its request. */
export async function begin(promise) {
  const outcome = watch(promise);
  await settle();
  return outcome;
}

/** Returns a hold that is valid for 4 seconds, unless the fields of the grant say otherwise. */
export async function acquire(locks, name, fields) {
  const outcome = await begin(locks.acquire(name));
  await child().grant(fields);
  assert.ok(outcome.value, outcome.error);
  return outcome.value;
}

/** Is work that ends as `sleep(Infinity, { signal })` would. */
export function untilStopped({ signal }) {
  return new Promise((_, reject) => signal.addEventListener("abort", () => reject(signal.reason)));
}
