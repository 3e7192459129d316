import { type ChildProcessByStdio, spawn } from "node:child_process";
import type { Socket } from "node:net";
import type { Readable, Writable } from "node:stream";

/** How many characters of the peer's log are kept for an error. */
const MAX_LOG = 2000;

/**
 * The program between a test and its peer. It sees its input end even if the test is killed, and then
 * stops the peer and deletes the state. It is a text, so that a bundler cannot lose it.
 */
const GUARD = `
  const [dir, binary, ...args] = process.argv.slice(1);
  const peer = require("node:child_process").spawn(binary, args, { stdio: ["ignore", "ignore", "inherit"] });
  const stop = () => peer.kill("SIGKILL");
  peer.on("error", (error) => console.error(error.message + ": put conch into $PATH, or name it in $CONCH_BINARY"));
  peer.on("close", () => {
    require("node:fs").rmSync(dir, { recursive: true, force: true });
    process.exit();
  });
  process.stdin.on("end", stop).on("error", stop).resume();
  for (const signal of ["SIGHUP", "SIGINT", "SIGTERM"]) process.on(signal, stop);
`;

/** A peer that ends with this process. It does not keep Node.js alive. */
export class GuardedPeer {
  readonly #guard: ChildProcessByStdio<Writable, null, Readable>;
  readonly #exited = Promise.withResolvers<void>();
  #isRunning = true;
  #log = "";

  /** Starts the peer. The directory is deleted when it has ended. */
  constructor(binary: string, args: string[], env: NodeJS.ProcessEnv, dir: string) {
    const guard = spawn(process.execPath, ["--input-type=commonjs", "--eval", GUARD, "--", dir, binary, ...args], {
      env: { ...env, NODE_OPTIONS: undefined }, // The guard must not load the test's instruments.
      stdio: ["pipe", "ignore", "pipe"],
      windowsHide: true,
    });
    this.#guard = guard;

    guard.on("error", (error) => this.#addToLog(error.message));
    guard.on("close", () => {
      this.#isRunning = false;
      this.#exited.resolve();
    });
    guard.stdin.on("error", () => {}); // The event "close" follows.
    guard.stderr.setEncoding("utf8").on("data", (text: string) => this.#addToLog(text));

    guard.unref();
    (guard.stdin as Socket).unref();
    (guard.stderr as Socket).unref();
  }

  get isRunning(): boolean {
    return this.#isRunning;
  }

  /** The end of what the peer has printed. */
  get log(): string {
    return this.#log.trim();
  }

  stop(): Promise<void> {
    this.#guard.ref();
    (this.#guard.stderr as Socket).ref();
    this.#guard.stdin.end();
    return this.#exited.promise;
  }

  #addToLog(text: string): void {
    this.#log = (this.#log + text).slice(-MAX_LOG);
  }
}
