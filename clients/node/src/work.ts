// Runs a program's function under a lock, records its result, and releases the lock.

import { types } from "node:util";
import type { Work } from "./api.ts";
import { Invalid, Lost } from "./errors.ts";
import type { HeldLock } from "./hold.ts";
import { within } from "./nesting.ts";
import type { Session } from "./session.ts";

/** Returns the public reason for the failure of a function, or undefined if none is to be stored. */
type Explain = (hold: HeldLock, error: unknown) => string | undefined;

/** Calls `work` at once, and releases the lock when that has ended. */
export async function runAndRelease<T>(
  session: Session,
  hold: HeldLock,
  work: Work<T>,
  explain: Explain = explainJob,
): Promise<T> {
  let result: T;
  let endedInTime: boolean;
  try {
    result = await within(session, [hold], () => work(hold));
    endedInTime = hold.left() > 0;
    refuseGenerator(result);
    if (hold.key !== undefined) await recordSuccess(hold);
  } catch (error) {
    return throwAfterRelease(error, hold.releaseAfter(explain(hold, error)), hold);
  }

  try {
    await hold.release();
  } catch (error) {
    // The record shows that the job has ended under the lock. A later loss does not concern it.
    const isHarmless = endedInTime && hold.isDone;
    if (!isHarmless) throw error;
  }
  return result;
}

/** Throws the error of a function, or the loss of its lock with that error as the cause. */
export async function throwAfterRelease(
  error: unknown,
  release: Promise<void>,
  hold: { signal: AbortSignal },
): Promise<never> {
  try {
    await release;
  } catch (thrown) {
    const loss = thrown as Lost;
    if (isAbortOf(error, hold.signal.reason)) throw loss;
    throw Object.assign(new Lost(loss.message, { cause: error }), { lock: loss.lock, token: loss.token });
  }
  throw error;
}

export function refuseGenerator(result: unknown): void {
  if (types.isGeneratorObject(result)) {
    throw new Invalid("the work is a generator, which would not run under the lock: use an async function");
  }
}

/** Reports whether an error only passes on the reason of an abort, as the AbortError of Node.js does. */
export function isAbortOf(error: unknown, reason: unknown): boolean {
  return error === reason || (Error.isError(error) && error.cause === reason);
}

/** Makes a job done, unless its function has failed it, or was told to stop and may have left work undone. */
async function recordSuccess(hold: HeldLock): Promise<void> {
  if (hold.hasFailed) return;
  if (!hold.isCompleting) hold.check();
  await hold.complete();
}

/** The text of an error may have a password, so a job's record gets only its name. */
function explainJob(hold: HeldLock, error: unknown): string | undefined {
  if (hold.key === undefined) return undefined;
  if (hold.signal.aborted) return "it was told to stop, and has stopped";
  return `its function has thrown ${Error.isError(error) ? error.name : "a value"}; see the program's log`;
}
