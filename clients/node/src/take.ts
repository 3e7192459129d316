// Gets a grant that is fresh enough to begin work under it.

import type { AskedBy } from "./api.ts";
import { now } from "./clock.ts";
import { Lost, NotAcquired } from "./errors.ts";
import { HeldLock } from "./hold.ts";
import { refuseNested } from "./nesting.ts";
import type { LockOptions } from "./options.ts";
import type { Pipe } from "./pipe.ts";
import { type Answer, askedByOf } from "./protocol.ts";
import type { Session } from "./session.ts";
import { nextTurn } from "./timers.ts";
import type { Wait } from "./wait.ts";

/** What a caller wants of one lock. */
export interface Claim {
  name: string;
  /** The options for the child. The time to wait comes from the `Wait`. */
  options: Omit<LockOptions, "signal" | "wait"> & { leader?: boolean };
  /**
   * Begin in a turn of the event loop that has no other work. Grants arrive together, and the work under
   * one of them can block between any two steps of another. A job always gets its own turn, so that
   * nothing comes between the end of a short job and its record.
   */
  ownTurn?: boolean;
}

/** A promise of the child: the lock is held for `valid` milliseconds from `sent`. */
interface Term {
  sent: number;
  valid: number;
  askedBy?: AskedBy | undefined;
}

/**
 * Waits for a lock, and returns the result of `begin`. It calls `begin` in the same synchronous step in
 * which it has checked the grant, so no other work can block in between.
 */
export async function take<T>(
  session: Session,
  claim: Claim,
  wait: Wait,
  begin: (hold: HeldLock) => T | Promise<T>,
): Promise<T> {
  refuseNested(session, claim.name);

  for (;;) {
    wait.throwIfStopped();
    const pipe = session.pipe();
    const sent = now();
    const grant = await pipe.call({ ...claim.options, op: "acquire", lock: claim.name, wait: timeLeft(wait) }, wait);
    const ownTurn = claim.ownTurn || grant.key !== undefined;
    let term: Term = { sent, valid: grant.valid ?? 0 };

    try {
      // A grant without a promise is confirmed at once, because the child waits only briefly for that.
      if (ownTurn && isFresh(term)) await nextTurn();
      if (!isFresh(term)) term = await confirm(pipe, grant, wait, ownTurn);
      wait.throwIfStopped();
      if (pipe.failure) throw pipe.failure;
    } catch (error) {
      void pipe.cancel(grant.id);
      throw error;
    }

    if (isFresh(term)) {
      const hold = new HeldLock(pipe, grant, term.sent + term.valid, session);
      if (term.askedBy) hold.onAsked(term.askedBy);
      return begin(hold);
    }

    // The next request must not overtake the return of a job's attempt.
    await wait.until(pipe.cancel(grant.id));
    wait.throwIfStopped();
    if (claim.options.try || wait.left() <= 0) {
      throw new NotAcquired(`lock "${claim.name}" was granted, but the event loop was too busy to use it in time`);
    }
  }
}

/** Asks for a new promise. A grant has none after a long wait, for a job, and with a long lease. */
async function confirm(pipe: Pipe, grant: Answer, wait: Wait, ownTurn: boolean): Promise<Term> {
  const sent = now();
  try {
    const answer = await pipe.call({ op: "keep", of: grant.id }, wait);
    if (ownTurn) await nextTurn();
    return { sent, valid: answer.valid ?? 0, askedBy: askedByOf(answer) };
  } catch (error) {
    const hasExpired = error instanceof Lost && !wait.stopped;
    if (hasExpired) return { sent, valid: 0 };
    throw error;
  }
}

/** Work begins only in the first half of a promise, so that there is time for a renewal. */
function isFresh({ sent, valid }: Term): boolean {
  return now() - sent < valid / 2;
}

/** Returns the field `wait` of a request. It is never 0, which would mean `try`. */
function timeLeft(wait: Wait): number | undefined {
  const left = wait.left();
  return left === Infinity ? undefined : Math.max(1, Math.ceil(left));
}
