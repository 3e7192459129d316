// The lines that the package exchanges with `conch pipe`. The page docs/pipe.md describes them.

import type { AskedBy } from "./api.ts";
import * as errors from "./errors.ts";

/** A call, without its ID. */
export interface Request {
  op: "acquire" | "cancel" | "complete" | "keep" | "leader" | "note" | "ping" | "ready" | "release" | "setNote";
  of?: number;
  [field: string]: unknown;
}

/** The answer to any call. The child leaves out empty fields. */
export interface Answer {
  id: number;
  error?: string;
  message?: string;

  lock?: string;
  token?: number;
  lowest?: number;
  key?: string;
  unfinished?: boolean;
  valid?: number;
  askedBy?: string;
  reason?: string;

  note?: string;
  label?: string;
  host?: string;
  silent?: boolean;
  seen?: string;
}

const classes = new Map<string, typeof errors.ConchError>([
  ["CANNOT_TELL", errors.CannotTell],
  ["DENIED", errors.Denied],
  ["DONE", errors.Done],
  ["INVALID", errors.Invalid],
  ["LOST", errors.Lost],
  ["NOT_ACQUIRED", errors.NotAcquired],
  ["NOT_READY", errors.NotReady],
  ["NO_ATTEMPTS", errors.NoAttempts],
  ["NO_PEER", errors.NoPeer],
  ["PAUSED", errors.Paused],
  ["SELF_DEADLOCK", errors.SelfDeadlock],
  ["TAKEN", errors.Taken],
  ["TOO_MANY", errors.TooMany],
  ["UNSUPPORTED", errors.Unsupported],
]);

/** Returns the line of a request. The ID comes first, so that even the refusal of a long line has it. */
export function encode(id: number, request: Request): string {
  return JSON.stringify({ id, ...request }) + "\n";
}

/** Returns the answer in a line, or undefined if it has none. */
export function decode(line: string): Answer | undefined {
  try {
    const answer = JSON.parse(line) as Answer;
    return typeof answer.id === "number" ? answer : undefined;
  } catch {
    return undefined;
  }
}

/** Returns the request to release that an answer of `keep` reports. Only one answer has it. */
export function askedByOf({ askedBy, reason }: Answer): AskedBy | undefined {
  return askedBy === undefined ? undefined : { by: askedBy, reason: reason ?? "" };
}

/** Returns the error of an answer, or undefined if the call has succeeded. */
export function errorOf(answer: Answer): errors.ConchError | undefined {
  if (!answer.error) return undefined;

  const Class = classes.get(answer.error) ?? errors.ConchError;
  const error = new Class(answer.message);
  error.code = answer.error;
  if (error instanceof errors.Skipped) error.key = answer.key ?? "";
  return error;
}
