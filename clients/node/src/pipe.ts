import { Child, startError } from "./child.ts";
import type { Command } from "./command.ts";
import { type ConchError, NoPeer, Unsupported } from "./errors.ts";
import { type Answer, type Request, decode, encode, errorOf } from "./protocol.ts";
import { clearInterval, clearTimeout, nextTick, setInterval, setTimeout } from "./timers.ts";
import type { Wait } from "./wait.ts";

/** Renewals begin within so many milliseconds of a grant. Most holds end sooner, and need no call for them. */
export const RENEWAL_DELAY = 50;
/** A child that is silent for so many ticks of one second counts as frozen. */
const PATIENCE = 10;
/** How many milliseconds the child gets for its last releases. */
const EXIT_TIME = 20_000;

/** A lease that depends on the child. */
export interface Dependent {
  /** The ID of the call that has got the lock. */
  readonly id: number;
  /** Begins the renewals. */
  renew(): void;
  lose(why: Error): void;
}

interface Call {
  resolve(answer: Answer): void;
  reject(reason: unknown): void;
  isCancelable: boolean;
  of: number | undefined;
}

/** The calls to one child. It keeps Node.js alive while it has calls or leases. */
export class Pipe {
  readonly #child: Child;
  readonly #calls = new Map<number, Call>();
  readonly #leases = new Set<Dependent>();
  readonly #newLeases = new Set<Dependent>();
  readonly #exited = Promise.withResolvers<void>();
  readonly #watchdog: NodeJS.Timeout;
  readonly #renewalTimer: NodeJS.Timeout;
  #failure: ConchError | undefined;
  #lastId = 0;
  #unsent = "";
  #silentTicks = 0;

  constructor(command: Command, onWarning: (text: string) => void) {
    try {
      this.#child = new Child(command, {
        onLine: (line) => this.#receive(line, command.binary),
        onWarning,
        onEnd: (why) => {
          this.#fail(why);
          this.#exited.resolve();
        },
      });
    } catch (error) {
      throw startError(command.binary, error as Error);
    }
    this.#watchdog = setInterval(() => this.#watch(), 1000);
    this.#renewalTimer = setTimeout(() => this.#beginRenewals(), RENEWAL_DELAY).unref();

    // The first answer tells a failed start from a later death, so it must not wait for a lock.
    this.#tell({ op: "ping" });
  }

  /** Why the child takes no more calls, or undefined while it does. */
  get failure(): ConchError | undefined {
    return this.#failure;
  }

  /**
   * Makes a call, which is written at the next tick. If the wait is stopped, the promise is rejected at
   * once, and the child undoes a grant that was already on its way.
   */
  call(request: Request, wait?: Wait): Promise<Answer> {
    return new Promise((resolve, reject) => {
      wait?.throwIfStopped();
      if (this.#failure) throw this.#failure;
      const id = ++this.#lastId;
      const line = encode(id, request);

      this.#calls.set(id, { resolve, reject, isCancelable: wait !== undefined, of: request.of });
      if (wait) wait.onStop = (reason) => this.#abandon(id, reason);
      this.#updateRef();

      if (this.#unsent === "") nextTick(this.flush);
      this.#unsent += line;
    });
  }

  /** Writes the calls now, because the program may block or exit before the next tick. */
  readonly flush = (): void => {
    if (this.#unsent === "") return;
    this.#child.write(this.#unsent);
    this.#unsent = "";
  };

  /** Ends a call, or gives back its grant if no work has begun. It resolves when the child is done or gone. */
  async cancel(id: number): Promise<void> {
    const answered = this.call({ op: "cancel", of: id });
    this.flush();
    await answered.catch(() => {}); // Without the child, the lease runs out.
  }

  /** Registers a lease, which soon begins its renewals, and is lost if the child ends. */
  add(lease: Dependent): void {
    if (this.#newLeases.size === 0) this.#renewalTimer.refresh();
    this.#newLeases.add(lease);
    this.#leases.add(lease);
    this.#updateRef();
  }

  remove(lease: Dependent): void {
    this.#newLeases.delete(lease);
    this.#leases.delete(lease);
    this.#updateRef();
  }

  /** Ends the child, and resolves when it has exited. Locks that are still held end as after a crash. */
  async end(why: ConchError): Promise<void> {
    this.flush();
    this.#fail(why);
    this.#child.end();

    const timer = setTimeout(() => {
      this.#child.kill();
      this.#exited.resolve();
    }, EXIT_TIME);
    await this.#exited.promise;
    clearTimeout(timer);
  }

  /** Makes a call whose answer does not matter. */
  #tell(request: Request): void {
    this.call(request).catch(() => {});
  }

  #receive(line: string, binary: string): void {
    const answer = decode(line);
    if (!answer) {
      this.#kill(new Unsupported(`${binary} does not speak the protocol of conch pipe: is it the conch command?`));
      return;
    }
    this.#silentTicks = 0;

    const call = this.#calls.get(answer.id);
    if (!call) return; // It was abandoned.
    this.#calls.delete(answer.id);
    this.#updateRef();

    const error = errorOf(answer);
    if (error) {
      call.reject(error);
    } else {
      call.resolve(answer);
    }
  }

  #abandon(id: number, reason: unknown): void {
    const call = this.#calls.get(id);
    if (!call) return;
    this.#calls.delete(id);
    call.reject(reason);
    void this.cancel(id);
  }

  #beginRenewals(): void {
    for (const lease of this.#newLeases) {
      this.#newLeases.delete(lease);
      lease.renew();
    }
  }

  /** Counts ticks and not time, so that a blocked event loop does not look like a frozen child. */
  #watch(): void {
    this.#silentTicks = this.#calls.size === 0 ? 0 : this.#silentTicks + 1;
    if (this.#silentTicks === PATIENCE / 2) this.#tell({ op: "ping" });
    if (this.#silentTicks < PATIENCE) return;

    const why = new NoPeer(`conch pipe has not answered for ${this.#silentTicks}s`);
    if (this.#leases.size === 0) {
      this.#kill(why);
      return;
    }

    // A long lease is worth waiting for the child, but other calls must not hang for that long.
    const lasting = new Set<number | undefined>(this.#leases.values().map((lease) => lease.id));
    for (const [id, call] of this.#calls) {
      if (call.isCancelable) {
        this.#abandon(id, why);
      } else if (!lasting.has(call.of)) {
        this.#calls.delete(id);
        call.reject(why);
      }
    }
  }

  /** The watchdog's timer is what keeps Node.js alive. */
  #updateRef(): void {
    if (this.#calls.size + this.#leases.size > 0) {
      this.#watchdog.ref();
    } else {
      this.#watchdog.unref();
    }
  }

  #kill(why: ConchError): void {
    this.#fail(why);
    this.#child.kill();
  }

  #fail(why: ConchError): void {
    if (this.#failure) return;
    this.#failure = why;
    clearInterval(this.#watchdog);
    clearTimeout(this.#renewalTimer);

    for (const lease of this.#leases) lease.lose(why);
    for (const call of this.#calls.values()) call.reject(why);
    this.#calls.clear();
  }
}
