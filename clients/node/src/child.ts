import { type ChildProcess, spawn } from "node:child_process";
import type { Socket } from "node:net";
import type { Readable } from "node:stream";
import type { Command } from "./command.ts";
import { ConchError, NoPeer, Unsupported } from "./errors.ts";

/** The child ignores these signals before it reads anything. So if one kills it, it has read nothing. */
const IGNORED_SIGNALS = new Set(["SIGHUP", "SIGINT", "SIGTERM", "SIGUSR1", "SIGUSR2"]);
const MAX_STARTS = 5;
/** A release without `conch pipe` says this, and has no exit code of its own for it. */
const UNKNOWN_COMMAND = "unknown command";
/** The command begins its messages with this. The name of a warning or an error says the same. */
const PREFIX = /^conch: (warning: )?/;

export interface ChildEvents {
  onLine(line: string): void;
  onWarning(text: string): void;
  /** The process has ended, or could not be started. */
  onEnd(why: ConchError): void;
}

/** The process of `conch pipe`, as lines in both directions. It does not keep Node.js alive. */
export class Child {
  readonly #command: Command;
  readonly #events: ChildEvents;
  #process: ChildProcess;
  #starts = 0;
  #isEnding = false;

  /** What was written and what the process has complained of, until its first answer. */
  #starting: { input: string; complaints: string[] } | undefined = { input: "", complaints: [] };

  constructor(command: Command, events: ChildEvents) {
    this.#command = command;
    this.#events = events;
    this.#process = this.#start();
  }

  write(text: string): void {
    if (this.#starting) this.#starting.input += text;
    this.#process.stdin?.write(text);
  }

  /** Closes the input, at which the process finishes its releases and exits. */
  end(): void {
    this.#isEnding = true;
    this.#process.stdin?.end();
  }

  kill(): void {
    this.#isEnding = true;
    this.#process.kill("SIGKILL");
  }

  #start(): ChildProcess {
    // The child stays in the program's process group, so that it notices a conch lock around the program.
    const { binary, args, env } = this.#command;
    const child = spawn(binary, args, { env, windowsHide: true });
    this.#starts++;
    child.on("error", (error) => this.#events.onEnd(startError(binary, error)));
    child.unref();
    if (child.pid === undefined) {
      child.stdin?.on("error", () => {});
      return child;
    }

    child.on("close", (code, signal) => this.#onClose(code, signal));
    child.stdin.on("error", () => {}); // The event "close" follows.
    readLines(child.stdout, (line) => this.#onOutput(line));
    readLines(child.stderr, (line) => this.#onComplaint(line));
    for (const stream of [child.stdin, child.stdout, child.stderr]) {
      (stream as Socket).unref();
    }
    return child;
  }

  #onOutput(line: string): void {
    const complaints = this.#starting?.complaints;
    this.#starting = undefined;
    this.#events.onLine(line);
    complaints?.forEach((text) => this.#events.onWarning(text));
  }

  #onComplaint(line: string): void {
    const text = line.replace(PREFIX, "");
    if (this.#starting) {
      this.#starting.complaints.push(text);
    } else {
      this.#events.onWarning(text);
    }
  }

  #onClose(code: number | null, signal: NodeJS.Signals | null): void {
    // A signal for the whole program, such as a Ctrl-C that it handles, can hit the child while that starts.
    const hasReadNothing = signal !== null && IGNORED_SIGNALS.has(signal);
    const mayRestart = !this.#isEnding && this.#starts < MAX_STARTS;
    if (this.#starting && hasReadNothing && mayRestart) {
      this.#restart(this.#starting.input);
    } else {
      this.#events.onEnd(this.#exitError(code, signal));
    }
  }

  #restart(input: string): void {
    try {
      this.#process = this.#start();
      this.#process.stdin?.write(input);
    } catch (error) {
      this.#events.onEnd(startError(this.#command.binary, error as Error));
    }
  }

  #exitError(code: number | null, signal: NodeJS.Signals | null): ConchError {
    const { binary } = this.#command;
    const ended = `${binary} pipe has ended with ${signal ?? `exit code ${code}`}`;
    if (!this.#starting || signal) return new NoPeer(ended);

    const complaint = this.#starting.complaints.join("\n");
    if (complaint.includes(UNKNOWN_COMMAND)) {
      return new Unsupported(`${binary} is too old: upgrade it to a release that has the command "conch pipe"`);
    }
    return new ConchError(complaint || ended);
  }
}

/** Returns the error for a process that the system has not started. */
export function startError(binary: string, cause: NodeJS.ErrnoException): ConchError {
  const isMissing = ["ENOENT", "EACCES", "ENOTDIR", "ENOEXEC"].includes(cause.code ?? "");
  if (isMissing) {
    const fix = "put conch into $PATH, or name it in $CONCH_BINARY or the option binary";
    return new Unsupported(`cannot start ${binary} (${cause.code}): ${fix}`, { cause });
  }

  // The system lacks memory, processes or file descriptors, which may pass.
  if (cause.errno !== undefined) return new NoPeer(`cannot start ${binary}: ${cause.message}`, { cause });

  // Node.js has refused an argument or a variable. Its message would quote that, and it may be the credential.
  return new ConchError(`cannot start ${binary} (${cause.code}): check the options of the client`);
}

function readLines(stream: Readable, onLine: (line: string) => void): void {
  let rest = "";
  stream.setEncoding("utf8");
  stream.on("data", (text: string) => {
    const lines = (rest + text).split("\n");
    rest = lines.pop() ?? "";
    for (const line of lines) onLine(line);
  });
}
