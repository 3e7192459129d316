export function tone(m) {
    const kinds = {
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
export function count(n, one, many = `${one}s`) {
    return `${n} ${n === 1 ? one : many}`;
}
export function standing(p) {
    return `${p.phase} ${p.condition}${p.lease !== undefined && p.lease < 0 ? " expired" : ""}`;
}
export function list(names) {
    return names.length < 2 ? names.join("") : `${names.slice(0, -1).join(", ")} and ${names[names.length - 1]}`;
}
export function place(n) {
    return ["First", "Second", "Third"][n - 1] ?? `Number ${n}`;
}
export function duration(seconds) {
    const s = Math.round(Math.max(0, seconds));
    const [min, hours] = [Math.floor(s / 60), Math.floor(s / 3600)];
    if (hours >= 48) {
        return `${Math.floor(hours / 24)}d`;
    }
    return hours > 0 ? `${hours}h${min % 60}m` : min > 0 ? `${min}m` : `${s}s`;
}
export function capital(text) {
    return text.charAt(0).toUpperCase() + text.slice(1);
}
