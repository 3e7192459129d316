import type { Message, Peer } from "./types.js";

// tone says what a message is for: it asks, brings the right to enter, agrees, or refuses.
export function tone(m: Message): string {
  const kinds: Record<string, string> = {
    request: "asks",
    want: "asks",
    join: "asks",
    token: "token",
    privilege: "token",
    admit: "token",
    failed: "refuses",
    inquire: "refuses",
    cancel: "refuses",
  };
  return (kinds[m.kind] ?? "agrees") + (m.upkeep ? " upkeep" : "");
}

// count writes a number with its noun.
export function count(n: number, one: string, many = `${one}s`): string {
  return `${n} ${n === 1 ? one : many}`;
}

// standing is what the looks of a peer depend on.
export function standing(p: Peer): string {
  return `${p.phase} ${p.condition}${p.lease !== undefined && p.lease < 0 ? " expired" : ""}`;
}

// list writes names as in a sentence.
export function list(names: string[]): string {
  return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names[names.length - 1]}`;
}

// place writes a place in a queue.
export function place(n: number): string {
  return ["First", "Second", "Third"][n - 1] ?? `Number ${n}`;
}

// duration writes a number of seconds roughly, in the same form as the commands.
export function duration(seconds: number): string {
  const s = Math.round(Math.max(0, seconds));
  const [min, hours] = [Math.floor(s / 60), Math.floor(s / 3600)];
  if (hours >= 48) {
    return `${Math.floor(hours / 24)}d`;
  }
  return hours > 0 ? `${hours}h${min % 60}m` : min > 0 ? `${min}m` : `${s}s`;
}

// spelled spells a typed text as the peers spell the names of locks, in lockname.Normal. It keeps white space at the ends.
export function spelled(typed: string): string {
  return typed.replace(/\p{Zs}/gu, " ").replace(/[\u2010\u2011]/g, "-").replace(/\p{Variation_Selector}/gu, "").normalize();
}

// capital makes a text the beginning of a sentence.
function capital(text: string): string {
  return text.charAt(0).toUpperCase() + text.slice(1);
}

// sentence gives a text a full stop and, unless it begins with one of some names, a capital. An empty text stays empty.
export function sentence(text: string, names: string[]): string {
  const beginsWith = (name: string): boolean => text.startsWith(name) && !/\p{L}/u.test(text.charAt(name.length));
  return text && (names.some(beginsWith) ? text : capital(text)).replace(/\.?$/, ".");
}

// runTime writes how long a run took, with two units at most.
export function runTime(nanoseconds: number): string {
  const ms = Math.round(nanoseconds / 1e6);
  if (ms < 10_000) {
    return ms < 1000 ? `${ms}ms` : `${Math.round(ms / 100) / 10}s`;
  }
  const s = Math.round(ms / 1000);
  return s > 60 && s < 3600 && s % 60 > 0 ? `${duration(s)}${s % 60}s` : duration(s);
}

const dateParts: Intl.DateTimeFormatOptions = { month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23", timeZoneName: "short" };

// DateWriter writes a time, and names its zone.
export type DateWriter = (time: string) => string;

// datesIn returns the DateWriter for a zone. Without a zone that the browser knows, it uses the browser's own.
export function datesIn(timeZone?: string): DateWriter {
  try {
    const thisYear = new Intl.DateTimeFormat("en", { ...dateParts, timeZone });
    const otherYear = new Intl.DateTimeFormat("en", { ...dateParts, timeZone, year: "numeric" });
    return (time: string): string => {
      const d = new Date(time);
      return (d.getFullYear() === new Date().getFullYear() ? thisYear : otherYear).format(d);
    };
  } catch {
    return datesIn();
  }
}
