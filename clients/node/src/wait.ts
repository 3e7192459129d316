import { addAbortListener } from "node:events";
import { now } from "./clock.ts";
import { clearTimeout, setTimeout } from "./timers.ts";

/** What can end a call of the program early: its signal, its deadline, and the end of the client. */
export interface Limits {
  signal?: AbortSignal | undefined;
  /** The time for the whole call, in milliseconds. */
  time?: number | undefined;
}

/**
 * One call of the program that may have to wait. It does the job of an AbortController, at a fraction
 * of the cost, because a call waits for only one thing at a time.
 */
export class Wait implements Disposable {
  /** Ends what the call is waiting for now. It may still be called when that is over. */
  onStop: ((reason: unknown) => void) | undefined;

  readonly #all: Set<Wait>;
  readonly #listener: Disposable | undefined;
  readonly #deadline: number;
  #stopped = false;
  #reason: unknown;

  /** The wait is a member of `all` until it is disposed of. */
  constructor(all: Set<Wait>, { signal, time }: Limits) {
    this.#deadline = time === undefined ? Infinity : now() + time;
    if (signal?.aborted) {
      this.stop(signal.reason);
    } else if (signal) {
      this.#listener = addAbortListener(signal, () => this.stop(signal.reason));
    }
    this.#all = all.add(this);
  }

  get stopped(): boolean {
    return this.#stopped;
  }

  get reason(): unknown {
    return this.#reason;
  }

  /** Returns the milliseconds until the deadline, which may be negative. The child enforces it. */
  left(): number {
    return this.#deadline === Infinity ? Infinity : this.#deadline - now();
  }

  stop(reason: unknown): void {
    if (this.#stopped) return;
    this.#stopped = true;
    this.#reason = reason;
    this.onStop?.(reason);
  }

  throwIfStopped(): void {
    if (this.#stopped) throw this.#reason;
  }

  /** Resolves when the promise settles, or when the wait is stopped. */
  until(promise: Promise<unknown>): Promise<unknown> {
    return new Promise((resolve) => {
      this.onStop = resolve;
      promise.then(resolve, resolve);
      if (this.#stopped) resolve(undefined);
    });
  }

  /** Resolves after a delay, or when the wait is stopped. */
  async sleep(delay: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const timer = setTimeout(resolve, delay);
    await this.until(promise);
    clearTimeout(timer);
  }

  [Symbol.dispose](): void {
    this.#listener?.[Symbol.dispose]();
    this.#all.delete(this);
  }
}
