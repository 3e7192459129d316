// Several locks that are held together, by the rules of LockAll in Go.

import type { Hold, Holds, Work } from "./api.ts";
import { checkName } from "./arguments.ts";
import { Invalid } from "./errors.ts";
import type { HeldLock } from "./hold.ts";
import { inOrder, normalName } from "./names.ts";
import { refuseNested, within } from "./nesting.ts";
import type { Session } from "./session.ts";
import { type Claim, take } from "./take.ts";
import { nextTurn } from "./timers.ts";
import type { Wait } from "./wait.ts";
import { refuseGenerator, throwAfterRelease } from "./work.ts";

/**
 * Waits for all the locks, in the order of their names. If the wait ends first, or a lock is lost
 * meanwhile, it gives all of them back. It checks the holds in a turn of its own, and calls `begin` at once.
 */
export async function takeAll<T>(
  session: Session,
  names: string[],
  options: Claim["options"],
  wait: Wait,
  begin: (holds: Holds) => T | Promise<T>,
): Promise<T> {
  const locks = inOrder(names);
  for (const name of locks) refuseNested(session, name);

  const held: HeldLock[] = [];
  const add = (hold: HeldLock): HeldLock => {
    const { signal } = hold;
    signal.addEventListener("abort", () => wait.stop(signal.reason));
    held.push(hold);
    return hold;
  };
  const holds = new HeldLocks(held);

  try {
    for (const name of locks) {
      const { lock } = await take(session, { name, options }, wait, add);
      // JavaScript and Go normalize a few names differently, and would then disagree about the order.
      if (lock !== name) throw new Invalid(`lock "${name}" cannot be taken with others: write its name as "${lock}"`);
    }
    await nextTurn();
    wait.throwIfStopped();
    holds.check();
  } catch (error) {
    // An abort or a loss ends the call at once. After a refusal, the caller may try again, and must find
    // its own locks free.
    const endsAtOnce = wait.stopped;
    const givenBack = Promise.all(held.map((hold) => hold.giveBack()));
    if (!endsAtOnce) await givenBack;
    throw error;
  }
  return begin(holds);
}

/** Calls `work` at once, and releases all locks when that has ended. */
export async function runAndReleaseAll<T>(session: Session, holds: Holds, work: Work<T, Holds>): Promise<T> {
  let result: T;
  try {
    result = await within(session, [...holds], () => work(holds));
    refuseGenerator(result);
  } catch (error) {
    return throwAfterRelease(error, holds.release(), holds);
  }
  await holds.release();
  return result;
}

class HeldLocks implements Holds {
  readonly #holds: Hold[];
  #signal: AbortSignal | undefined;

  constructor(holds: Hold[]) {
    this.#holds = holds;
  }

  get signal(): AbortSignal {
    const signals = this.#holds.map((hold) => hold.signal); // Each getter reads the clock.
    this.#signal ??= AbortSignal.any(signals);
    return this.#signal;
  }

  hold(name: string): Hold {
    checkName(name);
    const lock = normalName(name);
    const found = this.#holds.find((hold) => hold.lock === lock);
    if (!found) throw new Invalid(`lock "${name}" is not among the locks of this call`);
    return found;
  }

  left(): number {
    return Math.min(...this.#holds.map((hold) => hold.left()));
  }

  check(): void {
    for (const hold of this.#holds) hold.check();
  }

  async release(): Promise<void> {
    const releases = this.#holds.toReversed().map((hold) => hold.release());
    await Promise.allSettled(releases); // A loss must not end the wait for the other releases.
    await Promise.all(releases);
  }

  [Symbol.iterator](): Iterator<Hold> {
    return this.#holds.values();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
