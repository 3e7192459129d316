import type { Hold, Holds, Leader, Work } from "./api.ts";
import {
  CALL_OPTIONS,
  CLOSE_OPTIONS,
  CONCH_OPTIONS,
  LEAD_OPTIONS,
  LOCK_ALL_OPTIONS,
  LOCK_OPTIONS,
  checkName,
  checkNames,
  checkNoWork,
  checkOptions,
  checkWork,
} from "./arguments.ts";
import { milliseconds } from "./duration.ts";
import { testSession } from "./followers.ts";
import { runAndReleaseAll, takeAll } from "./holds.ts";
import { lead, watchLeader } from "./leaders.ts";
import type {
  CallOptions,
  CloseOptions,
  ConchOptions,
  LeadOptions,
  LockAllOptions,
  LockOptions,
} from "./options.ts";
import type { Answer, Request } from "./protocol.ts";
import { Session } from "./session.ts";
import { type Claim, take } from "./take.ts";
import type { Limits } from "./wait.ts";
import { runAndRelease } from "./work.ts";

/** How many milliseconds `close` waits for running work by default. */
const CLOSE_TIME = 10_000;

/**
 * A client of a cluster. One is enough for a whole program.
 *
 * It starts one process of `conch pipe` at its first call, and another one if that ends. It keeps
 * Node.js alive only while it has calls or holds.
 */
export class Conch implements AsyncDisposable {
  readonly #options: ConchOptions;
  readonly #ownSession: Session;

  constructor(options?: ConchOptions) {
    this.#options = checkOptions<ConchOptions>(CONCH_OPTIONS, options);
    this.#ownSession = new Session(this.#options);
  }

  /**
   * Waits for a lock, calls `work` under it, and returns the result. It throws `Lost` if the lock was
   * lost before `work` ended. A job is done if `work` returns before it is told to stop.
   *
   * Inside `work`, another request for the same lock throws `SelfDeadlock`.
   */
  lock<T>(name: string, work: Work<T>): Promise<T>;
  lock<T>(name: string, options: LockOptions, work: Work<T>): Promise<T>;
  async lock<T>(name: string, ...rest: [Work<T>] | [LockOptions, Work<T>]): Promise<T> {
    checkName(name);
    const [given, work] = checkWork<LockOptions, Work<T>>(LOCK_OPTIONS, rest);
    const [options, limits] = splitLimits(given);

    const session = this.#session;
    using wait = session.wait(limits);
    return await take(session, { name, options }, wait, (hold) => runAndRelease(session, hold, work));
  }

  /**
   * Waits for a lock, and returns its hold for `await using`. A job must call `hold.complete()`,
   * because the end of a block cannot tell whether an exception is passing.
   */
  acquire(name: string, options?: LockOptions): Promise<Hold>;
  async acquire(name: string, ...rest: unknown[]): Promise<Hold> {
    checkName(name);
    const [options, limits] = splitLimits(checkNoWork<LockOptions>(LOCK_OPTIONS, rest));

    const session = this.#session;
    using wait = session.wait(limits);
    return await take(session, { name, options, ownTurn: true }, wait, (hold) => hold);
  }

  /**
   * Is like `lock`, for several locks. It takes each of them once, in the order of their names. So
   * callers that name the same locks in different orders do not block each other, in any language.
   *
   * `wait` covers all locks together. If the call fails, or a lock is lost while it waits for another
   * one, the caller holds none of them.
   */
  lockAll<T>(names: Iterable<string> & object, work: Work<T, Holds>): Promise<T>;
  lockAll<T>(names: Iterable<string> & object, options: LockAllOptions, work: Work<T, Holds>): Promise<T>;
  async lockAll<T>(names: Iterable<string>, ...rest: [Work<T, Holds>] | [LockAllOptions, Work<T, Holds>]): Promise<T> {
    const list = checkNames(names);
    const [given, work] = checkWork<LockAllOptions, Work<T, Holds>>(LOCK_ALL_OPTIONS, rest);
    const [options, limits] = splitLimits(given);

    const session = this.#session;
    using wait = session.wait(limits);
    return await takeAll(session, list, options, wait, (holds) => runAndReleaseAll(session, holds, work));
  }

  /** Takes several locks as `lockAll` does, and returns their holds for `await using`. */
  acquireAll(names: Iterable<string> & object, options?: LockAllOptions): Promise<Holds>;
  async acquireAll(names: Iterable<string>, ...rest: unknown[]): Promise<Holds> {
    const list = checkNames(names);
    const [options, limits] = splitLimits(checkNoWork<LockAllOptions>(LOCK_ALL_OPTIONS, rest));

    const session = this.#session;
    using wait = session.wait(limits);
    return await takeAll(session, list, options, wait, (holds) => holds);
  }

  /**
   * Makes the client a candidate, and calls `work` whenever it leads, that is, holds the lock.
   *
   * After a loss, the client becomes a candidate again, whatever `work` has returned or thrown. Otherwise
   * `lead` ends as `work` does. If `signal` or `close` ends the candidacy, `lead` waits for `work`, and
   * resolves with undefined instead of throwing the reason of the abort.
   *
   * If `work` throws before it is told or asked to stop, the history records that it has failed, but not
   * the error.
   */
  lead<T>(name: string, work: Work<T>): Promise<T | undefined>;
  lead<T>(name: string, options: LeadOptions, work: Work<T>): Promise<T | undefined>;
  async lead<T>(name: string, ...rest: [Work<T>] | [LeadOptions, Work<T>]): Promise<T | undefined> {
    checkName(name);
    const [{ signal, ...options }, work] = checkWork<LeadOptions, Work<T>>(LEAD_OPTIONS, rest);

    const session = this.#session;
    using wait = session.wait({ signal });
    return await lead(session, { name, options: { ...options, leader: true } }, wait, work);
  }

  /**
   * Yields the leader, or undefined while there is none, and again after each change. A slow loop skips
   * to the latest leader. The loop ends with `signal` or `close`.
   *
   * It throws `NoPeer` if no peer answers at the start. Later, it yields the last leader as silent until
   * a peer answers again.
   */
  async *watchLeader(name: string, options?: CallOptions): AsyncGenerator<Leader | undefined, void, void> {
    checkName(name);
    const session = this.#session;
    using wait = session.wait(checkOptions<CallOptions>(CALL_OPTIONS, options));
    yield* watchLeader(session, name, wait);
  }

  /** Returns the note of a lock without taking the lock, or "" if there is none. */
  async note(name: string, options?: CallOptions): Promise<string> {
    checkName(name);
    const answer = await this.#call({ op: "note", lock: name }, options);
    return answer.note ?? "";
  }

  /**
   * Resolves if the peer can grant locks now. Otherwise it throws `NoPeer`, `NotReady` or `Denied`, or
   * `Unsupported` if the conch command is missing. Call it at the start, and in a health check.
   */
  async ready(options?: CallOptions): Promise<void> {
    await this.#call({ op: "ready" }, options);
  }

  /**
   * Cancels all waiting calls, aborts the signals of all holds, and waits until the program has released
   * them. After `wait` it throws `StillRunning`, and the remaining holds end as after a crash.
   */
  async close(options?: CloseOptions): Promise<void> {
    const { wait = CLOSE_TIME } = checkOptions<CloseOptions>(CLOSE_OPTIONS, options);
    await this.#session.close(milliseconds("wait", wait));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  get #session(): Session {
    return testSession(this.#options) ?? this.#ownSession;
  }

  async #call(request: Request, options: CallOptions | undefined): Promise<Answer> {
    const session = this.#session;
    using wait = session.wait(checkOptions<CallOptions>(CALL_OPTIONS, options));
    return await session.pipe().call(request, wait);
  }
}

/** Separates the options for the child from those that limit the whole call. */
function splitLimits({ signal, wait, ...options }: LockOptions): [Claim["options"], Limits] {
  const time = wait === undefined ? undefined : milliseconds("wait", wait);
  if (time === 0) return [{ ...options, try: true }, { signal }];
  return [options, { signal, time }];
}
