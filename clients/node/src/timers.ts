// The timers as they were when the package was loaded. Leases run in real time, so a test that mocks
// the timers later must neither stop the renewals nor speed up the watchdog.

export const { setTimeout, clearTimeout, setInterval, clearInterval } = globalThis;
export const nextTick = process.nextTick.bind(process);
const { setImmediate } = globalThis;

/** Node.js runs a timer at once if its delay is longer than this. */
export const LONGEST_DELAY = 2 ** 31 - 1;

/** Resolves in a later turn of the event loop, in which no other promise is waiting to go on. */
export function nextTurn(): Promise<void> {
  return new Promise((resolve) => setImmediate(resolve));
}
