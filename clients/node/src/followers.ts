// Lets clients that name no cluster follow the peer of a test.

import type { ConchOptions } from "./options.ts";
import { Session } from "./session.ts";

/** The sessions that clients have opened while one test peer was the latest, by the options of each client. */
export type Followers = Map<ConchOptions, Session>;

/** The followers of each running test peer. The latest peer is last. */
export const testPeers: Followers[] = [];

/** Returns the session that a client has to use instead of its own, or undefined. */
export function testSession(options: ConchOptions): Session | undefined {
  const followers = testPeers.at(-1);
  const namesCluster = options.addr !== undefined || options.credential !== undefined;
  if (!followers || namesCluster) return undefined;
  return followers.getOrInsertComputed(options, () => new Session(options));
}
