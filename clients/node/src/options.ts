import type { Duration } from "./duration.ts";

/** The settings of a client. */
export interface ConchOptions {
  /** The peers, as in `--addr`. The default is $CONCH_ADDR, those of the credential, or this machine's peer. */
  addr?: string | undefined;
  /** The text that `conch invite --client` prints, and no path. The default is $CONCH_CREDENTIAL or $CONCH_CREDENTIAL_FILE. */
  credential?: string | undefined;
  /** Describes this program to those who ask who holds a lock. */
  label?: string | undefined;
  /** The program's name in labels and in the records of jobs. The default is the file name of the script. */
  program?: string | undefined;
  /** The conch command. The default is $CONCH_BINARY, or conch in $PATH. */
  binary?: string | undefined;
  /** Is told, for example, that a job may run twice. The default is `process.emitWarning`. */
  onWarning?: ((text: string) => void) | undefined;
}

/** The options of a call that takes no lock. */
export interface CallOptions {
  /** Cancels the call. */
  signal?: AbortSignal | undefined;
}

/** The options of `lockAll` and `acquireAll`. */
export interface LockAllOptions {
  /** Cancels the wait. As with Web Locks, it has no effect once the lock is held. */
  signal?: AbortSignal | undefined;
  /**
   * Throw `NotAcquired` after this time, or `NoPeer` if no peer has answered. By default the call waits
   * for ever, also for a missing peer.
   */
  wait?: Duration | undefined;
  /** Throw `Taken` or `CannotTell` unless the lock is free. A `wait` of 0 means the same. */
  try?: boolean | undefined;
  /** Describes the holder, instead of the client's label. */
  label?: string | undefined;
}

/** The options of `lock` and `acquire`. */
export interface LockOptions extends LockAllOptions {
  /** Hold the lock together with other readers. */
  shared?: boolean | undefined;
  /** How many slots the lock has. */
  slots?: number | undefined;
  /** How many of the slots to take. The default is 1. */
  take?: number | undefined;
  /**
   * Keep the lock through an outage or a blocked event loop of nearly this length. After a crash,
   * others wait as long.
   */
  lease?: Duration | undefined;

  /** Run once for this key. */
  once?: string;
  /** Run once in each period. */
  every?: "day" | "week" | "month" | `${number}${string}`;
  /** Run once for each time that this cron expression names. */
  schedule?: string;
  /** The time zone of `every` or `schedule`. The default is UTC. */
  zone?: string | undefined;
  /** With `every`: how long after midnight the periods begin. */
  at?: Duration | undefined;
  /** With `schedule`: when a late job counts as overdue. */
  grace?: Duration | undefined;
  /** When a run counts as hung. That only raises an alarm. */
  hungAfter?: Duration | undefined;
  /** How many runs may begin for each key. The default is 1. */
  attempts?: number | undefined;
  /** Make one extra attempt. */
  rerun?: boolean | undefined;
}

/** The options of `lead`. */
export interface LeadOptions extends Pick<LockOptions, "label"> {
  /** Ends the candidacy. For a leader, it also aborts `hold.signal`. */
  signal?: AbortSignal | undefined;
}

/** The options of `close`. */
export interface CloseOptions {
  /** How long to wait for running work. The default is 10 seconds. */
  wait?: Duration | undefined;
}
