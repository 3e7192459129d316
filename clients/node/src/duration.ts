import { Invalid } from "./errors.ts";

/** Milliseconds, or a text such as "90s", "1h30m" or "7d". */
export type Duration = number | `${number}${string}`;

const UNITS = { ns: 1e-6, us: 1e-3, µs: 1e-3, ms: 1, s: 1000, m: 60_000, h: 3_600_000, d: 86_400_000 };
const PART = /(\d+(?:\.\d*)?|\.\d+)(ns|us|µs|ms|s|m|h|d)/gy;

/** Returns the length of an option's duration. It throws `Invalid` if that is none, or is negative. */
export function milliseconds(option: string, duration: Duration): number {
  const length = typeof duration === "number" ? duration : parse(duration);
  if (length >= 0) return length;

  const fix = 'use a number of milliseconds from 0, or a text with a unit, such as "5m"';
  throw new Invalid(`the option ${option} is ${JSON.stringify(duration)}: ${fix}`);
}

/** Reads a duration as the conch command does, and returns NaN if that fails. */
function parse(text: string): number {
  if (text === "0") return 0;

  let length = 0;
  let read = 0;
  for (const [part, count, unit] of text.matchAll(PART)) {
    length += Number(count) * UNITS[unit as keyof typeof UNITS];
    read += part.length;
  }
  return read > 0 && read === text.length ? length : NaN;
}
