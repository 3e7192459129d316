// The objects that a client hands to the program.

/** A function that runs under one or several locks. It must stop when `hold.signal` aborts. */
export type Work<T, H = Hold> = (hold: H) => T | PromiseLike<T>;

/** A lock that is held. */
export interface Hold extends AsyncDisposable {
  /** The normalized name of the lock. Use this spelling for a fence. */
  readonly lock: string;
  /** The fencing token. Pass it to the resource that the lock protects. */
  readonly token: number;
  /** The lowest token that may still be inside a shared lock. For any other lock, it is `token`. */
  readonly lowest: number;
  /** The key of the run, if the lock was acquired for a job. */
  readonly key: string | undefined;
  /** Whether the job's previous run has left no result. It may have done some or all of its work. */
  readonly unfinished: boolean;

  /** Aborts when the work has to stop: the lock is lost or released, or the client is closing. */
  readonly signal: AbortSignal;
  /** Aborts when somebody asks for the lock, as with `conch ask`. The hold goes on. */
  readonly asked: AbortSignal;
  /** Who has asked for the lock and why, or undefined if nobody has. */
  readonly askedBy: AskedBy | undefined;

  /** Returns for how many milliseconds the lock is safe without a renewal, or 0 if the hold has ended. */
  left(): number;
  /**
   * Throws the reason of `signal` if the work has to stop. It reads the clock, so it is right even
   * after synchronous work has kept all timers from running.
   */
  check(): void;

  /** Returns the note that a holder has left with the lock, or "". */
  note(): Promise<string>;
  /** Leaves a note of at most 4,096 bytes for later holders, and for those who watch the leader. */
  setNote(note: string): Promise<void>;

  /** Records that the job has succeeded. After `acquire`, a run without this call counts as failed. */
  complete(): Promise<void>;
  /**
   * Makes the job count as failed, and gives the reason that is stored when the hold ends. All who may
   * see the lock can read the reason, so it must have no secret.
   */
  fail(reason: string): void;

  /**
   * Releases the lock, and throws `Lost` if it was lost before. Call it after a loss, too, so that the
   * lock is free at once. A second call has the same result as the first.
   */
  release(): Promise<void>;
}

/** Several locks that are held together. Iterating gives their holds in the order of their names. */
export interface Holds extends AsyncDisposable, Iterable<Hold> {
  /** Aborts when the signal of any of the holds does. */
  readonly signal: AbortSignal;
  /** Returns the hold of one of the locks, for its token. It throws `Invalid` for any other name. */
  hold(name: string): Hold;
  /** Returns for how many milliseconds all locks are safe without a renewal. */
  left(): number;
  /** Throws if the work under any of the locks has to stop, as `Hold.check` does. */
  check(): void;
  /** Releases all locks, and throws `Lost` if any of them was lost before. */
  release(): Promise<void>;
}

/** A request to release a lock. */
export interface AskedBy {
  /** Who has made the request. */
  readonly by: string;
  /** Why, or "". */
  readonly reason: string;
}

/** The holder of a lock, as the peers have reported it. It may have changed since. */
export interface Leader {
  /** The fencing token of its hold. It is 0 if the leader is silent and not known. */
  readonly token: number;
  /** How it has described itself. */
  readonly label: string;
  /** The name of its machine or container, or "" if that is not known. */
  readonly host: string;
  /** The note that it has set during this hold, such as its address. */
  readonly note: string;
  /** No peer that answers confirms the leader, so this is its last known state. */
  readonly silent: boolean;
}
