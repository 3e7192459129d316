// Candidates for the lead, and those who watch the leader.

import type { Leader, Work } from "./api.ts";
import { type ConchError, NoPeer, TooMany } from "./errors.ts";
import type { HeldLock } from "./hold.ts";
import type { Answer } from "./protocol.ts";
import type { Session } from "./session.ts";
import { type Claim, take } from "./take.ts";
import type { Wait } from "./wait.ts";
import { isAbortOf, runAndRelease } from "./work.ts";

/** The milliseconds between two attempts after an error that may pass. */
const RETRY_DELAY = 1000;
/** `conch alerts` counts the leaders that end with these words, which package leadend has in Go. */
const FUNCTION_FAILED = "the leader's function failed";

const UNKNOWN_LEADER: Leader = { token: 0, label: "", host: "", note: "", silent: true };

/** Calls `work` whenever the client leads, until that ends without a loss or the wait is stopped. */
export async function lead<T>(session: Session, claim: Claim, wait: Wait, work: Work<T>): Promise<T | undefined> {
  let hasWarned = false;
  while (!wait.stopped) {
    let held: HeldLock | undefined;
    const begin = (hold: HeldLock): Promise<T> => {
      held = hold;
      wait.onStop = (reason) => hold.stop(reason);
      return runAndRelease(session, hold, work, explainLeader);
    };

    try {
      return await take(session, claim, wait, begin);
    } catch (error) {
      if (wait.stopped && isAbortOf(error, wait.reason)) break;
      if (held?.loss) continue;
      if (held || !mayPass(error)) throw error;

      if (!hasWarned) session.warn(`cannot ask for the lead yet, and will keep trying: ${error.message}`);
      hasWarned = true;
      await wait.sleep(RETRY_DELAY);
    }
  }
  return undefined;
}

/** A function that was told or asked to stop, or that gives up with an AbortError, has not failed. */
function explainLeader(hold: HeldLock, error: unknown): string | undefined {
  const hasGivenUp = Error.isError(error) && error.name === "AbortError";
  const wasStopped = hold.signal.aborted || hold.asked.aborted;
  return hasGivenUp || wasStopped ? undefined : FUNCTION_FAILED;
}

/** Yields the leader, and again after each change, until the wait is stopped. */
export async function* watchLeader(session: Session, name: string, wait: Wait): AsyncGenerator<Leader | undefined> {
  let hasBegun = false;
  let leader: Leader | undefined;
  let seen: string | undefined;

  while (!wait.stopped) {
    let answer: Answer | undefined;
    try {
      answer = await session.pipe().call({ op: "leader", lock: name, seen }, wait);
    } catch (error) {
      if (wait.stopped) return;
      if (!hasBegun || !mayPass(error)) throw error;
    }

    if (answer) {
      hasBegun = true;
      seen = answer.seen;
      leader = leaderOf(answer);
      yield leader;
      continue;
    }

    // Nobody confirms the leader any more. The next answer must come even if it has not changed.
    seen = undefined;
    if (!leader?.silent) {
      leader = { ...(leader ?? UNKNOWN_LEADER), silent: true };
      yield leader;
    }
    await wait.sleep(RETRY_DELAY);
  }
}

function leaderOf({ token = 0, label = "", host = "", note = "", silent = false }: Answer): Leader | undefined {
  return token !== 0 || silent ? { token, label, host, note, silent } : undefined;
}

function mayPass(error: unknown): error is ConchError {
  return error instanceof NoPeer || error instanceof TooMany;
}
