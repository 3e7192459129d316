// The checks of arguments, for programs without types. They refuse whatever would otherwise be dropped
// or changed on its way to the child. The child checks the values.

import { Invalid } from "./errors.ts";
import type {
  CallOptions,
  CloseOptions,
  ConchOptions,
  LeadOptions,
  LockAllOptions,
  LockOptions,
} from "./options.ts";

/** What an option may be. */
interface Kind {
  description: string;
  accepts(value: unknown): boolean;
  /** The option must not be present with the value undefined. */
  refusesUndefined?: boolean;
}

type Kinds<Options> = Record<keyof Options, Kind>;

const text: Kind = {
  description: "a string of valid Unicode",
  accepts: (value) => typeof value === "string" && value.isWellFormed(),
};
const flag: Kind = { description: "true or false", accepts: (value) => typeof value === "boolean" };
const count: Kind = { description: "a whole number", accepts: Number.isSafeInteger };
const callback: Kind = { description: "a function", accepts: (value) => typeof value === "function" };
const signal: Kind = { description: "an AbortSignal", accepts: (value) => tagOf(value) === "AbortSignal" };
const duration: Kind = {
  description: 'milliseconds, or a text such as "5m"',
  accepts: (value) => Number.isFinite(value) || text.accepts(value),
};
const limit: Kind = { ...duration, accepts: (value) => value === Infinity || duration.accepts(value) };

// A job without its key would be a plain lock, and run at every start.
const jobKey: Kind = { ...text, refusesUndefined: true };

export const CONCH_OPTIONS: Kinds<ConchOptions> = {
  addr: text,
  credential: text,
  label: text,
  program: text,
  binary: text,
  onWarning: callback,
};
export const CALL_OPTIONS: Kinds<CallOptions> = { signal };
export const CLOSE_OPTIONS: Kinds<CloseOptions> = { wait: limit };
export const LEAD_OPTIONS: Kinds<LeadOptions> = { signal, label: text };
export const LOCK_ALL_OPTIONS: Kinds<LockAllOptions> = { signal, wait: limit, try: flag, label: text };
export const LOCK_OPTIONS: Kinds<LockOptions> = {
  ...LOCK_ALL_OPTIONS,
  shared: flag,
  slots: count,
  take: count,
  lease: duration,
  once: jobKey,
  every: jobKey,
  schedule: jobKey,
  zone: text,
  at: duration,
  grace: duration,
  hungAfter: duration,
  attempts: count,
  rerun: flag,
};

/** Returns a checked copy of a call's options. */
export function checkOptions<Options>(kinds: Kinds<Options>, given: unknown): Options {
  const options: Record<string, unknown> = {};
  if (given === undefined) return options as Options;
  if (tagOf(given) !== "Object") throw wrong("the options", "an object", given);

  const values = given as Record<string, unknown>;
  for (const name in values) {
    if (!Object.hasOwn(kinds, name)) {
      throw new Invalid(`there is no option "${name}" here: use ${Object.keys(kinds).join(", ")}`);
    }
  }

  // This loop also finds the getters of a class, which the first one skips.
  for (const name in kinds) {
    const kind = kinds[name];
    const value = values[name];
    const isAbsent = kind.refusesUndefined ? !(name in values) : value === undefined;
    if (isAbsent) continue;
    if (!kind.accepts(value)) throw wrong(`the option ${name}`, kind.description, value);
    options[name] = value;
  }
  return options as Options;
}

/** Returns the options and the function of a call whose options may be left out. */
export function checkWork<Options, F>(kinds: Kinds<Options>, rest: [F] | [Options, F]): [Options, F] {
  const work = rest.at(-1);
  const isMisplaced = !callback.accepts(work) && rest.some(callback.accepts);
  if (isMisplaced) throw new Invalid("the function must be the last argument: put the options before it");
  if (!callback.accepts(work)) throw wrong("the last argument", callback.description, work);
  if (rest.length > 2) throw new Invalid("the call has too many arguments: pass a name, options and a function");

  const options = rest.length === 2 ? rest[0] : undefined;
  return [checkOptions(kinds, options), work as F];
}

/** Returns the options of a call that hands its hold to the caller. Other packages take a function there. */
export function checkNoWork<Options>(kinds: Kinds<Options>, rest: unknown[]): Options {
  if (rest.some(callback.accepts)) {
    throw new Invalid("acquire and acquireAll call no function: pass it to lock or lockAll");
  }
  return checkOptions(kinds, rest[0]);
}

export function checkText(what: string, value: unknown): void {
  if (!text.accepts(value)) throw wrong(what, text.description, value);
}

export function checkName(name: unknown): void {
  checkText("the name of a lock", name);
}

/** Returns the names of several locks as an array. */
export function checkNames(names: Iterable<string>): string[] {
  const isList = typeof names === "object" && names !== null && Symbol.iterator in names;
  if (!isList) throw wrong("the names of the locks", 'a list, such as ["a", "b"]', names);

  const list = [...names];
  list.forEach(checkName);
  return list;
}

/** The error shows no string, because that may be a credential. */
function wrong(what: string, expected: string, value: unknown): Invalid {
  const isShown = value === undefined || value === null || typeof value === "number";
  return new Invalid(`${what} must be ${expected}, and not ${isShown ? value : `this ${tagOf(value)}`}`);
}

/** Returns a word such as "Object" or "Array". Unlike instanceof, it works across the contexts of test runners. */
function tagOf(value: unknown): string {
  return Object.prototype.toString.call(value).slice("[object ".length, -1);
}
