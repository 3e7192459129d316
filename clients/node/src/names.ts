// The spelling and the order of lock names. Both must be those of package lockname and of LockAll in Go.

/** The length of the longest name, in bytes. */
const MAX_NAME = 200;

/** Returns the one spelling of a name that can be typed in several ways which look alike. */
export function normalName(typed: string): string {
  if (typed === "") return typed;

  const name = typed
    .replace(/\p{Space_Separator}/gu, " ")
    .replace(/[\u2010\u2011]/g, "-")
    .replace(/\p{Variation_Selector}/gu, "")
    .replace(/^\p{White_Space}+|(?<!\p{White_Space})\p{White_Space}+$/gu, "");
  if (name === "") return " ";

  const composed = name.normalize("NFC");
  return Buffer.byteLength(composed) <= MAX_NAME ? composed : name;
}

/**
 * Returns each lock once, in the order in which every client takes them. That is the order of their
 * bytes in UTF-8. JavaScript would compare UTF-16, which puts an emoji before "\uff21".
 */
export function inOrder(names: string[]): string[] {
  const locks = new Set(names.map(normalName));
  return [...locks].sort((a, b) => Buffer.compare(Buffer.from(a), Buffer.from(b)));
}
