export function holders(lock) {
    return lock?.sharers ?? (lock?.holder ? [lock.holder] : []);
}
export function isLead(lock) {
    return (lock.holder ?? lock.waiters[0])?.leads === true;
}
export function ownLock(view, name) {
    return view?.own && Object.hasOwn(view.own, name) ? view.own[name] : undefined;
}
export function hostsOf(waiters) {
    return [...new Set(waiters.map((w) => w.host ?? "an unknown machine"))];
}
