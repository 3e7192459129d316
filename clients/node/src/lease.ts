import type { AskedBy } from "./api.ts";
import { now } from "./clock.ts";
import { ConchError } from "./errors.ts";
import { type Dependent, type Pipe, RENEWAL_DELAY } from "./pipe.ts";
import { askedByOf } from "./protocol.ts";
import { LONGEST_DELAY, clearTimeout, setTimeout } from "./timers.ts";

export interface LeaseEvents {
  onLost(why: Error): void;
  onAsked(request: AskedBy): void;
}

/**
 * The time until which the program may rely on a lock.
 *
 * The child promises a length of time, which counts from before the program sent its request. So a delay
 * anywhere only shortens the lease, and the promise stays true if the child is frozen or killed. The
 * event loop itself asks for each renewal, so that a program that hangs loses its locks.
 */
export class Lease implements Dependent {
  readonly id: number;
  readonly #pipe: Pipe;
  readonly #events: LeaseEvents;
  #deadline: number;
  #timer: NodeJS.Timeout | undefined;
  #isRenewing = false;
  #hasEnded = false;

  constructor(pipe: Pipe, id: number, deadline: number, events: LeaseEvents) {
    this.#pipe = pipe;
    this.id = id;
    this.#deadline = deadline;
    this.#events = events;
  }

  start(): void {
    this.#pipe.add(this);
    const isShort = this.#deadline - now() < 4 * RENEWAL_DELAY;
    if (isShort) this.renew();
  }

  /** Returns the milliseconds that are left. It reads the clock, because timers are late after a block. */
  left(): number {
    if (this.#hasEnded) return 0;
    const left = this.#deadline - now();
    if (left > 0) return left;

    const causes = "the event loop was blocked, the program was paused, or no peer answers";
    this.lose(new ConchError(`its lease was not renewed in time: ${causes}`));
    return 0;
  }

  renew(): void {
    if (this.#isRenewing) return;
    this.#isRenewing = true;
    this.#renewUntilEnd().catch((error: Error) => this.lose(error));
  }

  lose(why: Error): void {
    if (this.#hasEnded) return;
    this.end();
    this.#events.onLost(why);
  }

  /** Ends the lease for good. No later answer revives it. */
  end(): void {
    this.#hasEnded = true;
    clearTimeout(this.#timer);
    this.#pipe.remove(this);
  }

  async #renewUntilEnd(): Promise<void> {
    this.#watchDeadline();
    while (!this.#hasEnded) {
      const sent = now();
      const answer = await this.#pipe.call({ op: "keep", of: this.id });
      this.#deadline = Math.max(this.#deadline, sent + (answer.valid ?? 0));
      this.#watchDeadline();

      const askedBy = askedByOf(answer);
      if (askedBy) this.#events.onAsked(askedBy);
    }
  }

  #watchDeadline(): void {
    clearTimeout(this.#timer);
    const left = this.left();
    if (left > 0) this.#timer = setTimeout(() => this.#watchDeadline(), Math.min(left, LONGEST_DELAY));
  }
}
