export function holders(lock) {
    return lock?.sharers ?? (lock?.holder ? [lock.holder] : []);
}
export function isLead(lock) {
    return (lock.holder ?? lock.waiters[0])?.leads === true;
}
export function peersOf(callers) {
    return [...new Set(callers.map((c) => c.peer))];
}
