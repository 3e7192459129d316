import { pipeCommand } from "./command.ts";
import { Closed, StillRunning } from "./errors.ts";
import type { HeldLock, Registry } from "./hold.ts";
import { detached } from "./nesting.ts";
import type { ConchOptions } from "./options.ts";
import { Pipe } from "./pipe.ts";
import { LONGEST_DELAY, clearTimeout, nextTurn, setTimeout } from "./timers.ts";
import { type Limits, Wait } from "./wait.ts";

/** What a client has open: its child, its waiting calls and its holds. */
export class Session implements Registry {
  readonly #options: ConchOptions;
  readonly #waits = new Set<Wait>();
  readonly #holds = new Set<HeldLock>();
  #pipe: Pipe | undefined;
  #closed: Closed | undefined;
  #closing: Promise<void> | undefined;
  #onLastRelease: (() => void) | undefined;

  constructor(options: ConchOptions) {
    this.#options = options;
  }

  /** Returns the pipe to a child, and starts one if there is none. */
  pipe(): Pipe {
    if (this.#closed) throw this.#closed;
    if (!this.#pipe || this.#pipe.failure) {
      // The pipe's timers and events must not count as work under the caller's locks.
      this.#pipe = detached(() => new Pipe(pipeCommand(this.#options), (text) => this.warn(text)));
    }
    return this.#pipe;
  }

  /** Begins a call of the program, which `close` stops. */
  wait(limits: Limits): Wait {
    if (this.#closed) throw this.#closed;
    return new Wait(this.#waits, limits);
  }

  warn(text: string): void {
    // An exception in the program's function must not interrupt the reading of answers.
    const { onWarning = emitWarning } = this.#options;
    void nextTurn().then(() => onWarning(text));
  }

  add(hold: HeldLock): void {
    this.#holds.add(hold);
  }

  remove(hold: HeldLock): void {
    this.#holds.delete(hold);
    if (this.#holds.size === 0) this.#onLastRelease?.();
  }

  /** Stops all calls and all work, and waits for the releases. It releases no lock for its holder. */
  close(patience: number): Promise<void> {
    this.#closed ??= new Closed("the client is closed");
    this.#closing ??= this.#close(this.#closed, patience);
    return this.#closing;
  }

  async #close(closed: Closed, patience: number): Promise<void> {
    for (const wait of this.#waits) wait.stop(closed);
    for (const hold of this.#holds) hold.stop(closed);
    await this.#awaitReleases(patience);
    await nextTurn(); // A call that was stopped just after its grant gives that back.

    const running = [...this.#holds].filter((hold) => !hold.isReleased);
    await this.#pipe?.end(closed);
    if (running.length > 0) {
      const names = running.map((hold) => `"${hold.lock}"`).join(", ");
      throw new StillRunning(`the client is closed, but the program has not released ${names}`);
    }
  }

  async #awaitReleases(patience: number): Promise<void> {
    if (this.#holds.size === 0) return;

    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, Math.min(patience, LONGEST_DELAY));
    this.#onLastRelease = resolve;
    await promise;
    clearTimeout(timer);
  }
}

function emitWarning(text: string): void {
  process.emitWarning(text, "ConchWarning");
}
