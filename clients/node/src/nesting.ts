// Keeps a call from waiting for a hold around it.

import { AsyncLocalStorage } from "node:async_hooks";
import type { Hold } from "./api.ts";
import { SelfDeadlock } from "./errors.ts";
import { normalName } from "./names.ts";

/** A hold under which the present code runs. Only calls of the same client count as nested. */
interface Scope {
  client: object;
  hold: Hold;
}

const scopes = new AsyncLocalStorage<Scope[]>();

/** Calls a function as if no lock were held around it. Use it for background work that may wait for such a lock. */
export function detached<T>(f: () => T): T {
  return scopes.run([], f);
}

/** Calls a function as work under some holds. */
export function within<T>(client: object, holds: Hold[], f: () => T): T {
  // Work that starts its own successor must not collect the holds of all its predecessors.
  const outer = scopes.getStore()?.filter((scope) => scope.hold.left() > 0) ?? [];
  const inner = holds.map((hold) => ({ client, hold }));
  return scopes.run([...outer, ...inner], f);
}

/** Throws if the present code runs under a hold of this lock that has not ended. */
export function refuseNested(client: object, name: string): void {
  for (const scope of scopes.getStore() ?? []) {
    const isSameLock = scope.client === client && scope.hold.lock === normalName(name);
    if (isSameLock && scope.hold.left() > 0) {
      const fix = "pass the hold to the inner code, or start background work with detached()";
      throw new SelfDeadlock(`lock "${name}": the caller holds it already, and would wait for itself: ${fix}`);
    }
  }
}
