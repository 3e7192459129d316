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
export function spelled(typed) {
    return typed.replace(/\p{Zs}/gu, " ").replace(/[\u2010\u2011]/g, "-").replace(/\p{Variation_Selector}/gu, "").normalize();
}
function capital(text) {
    return text.charAt(0).toUpperCase() + text.slice(1);
}
export function sentence(text, names) {
    const beginsWith = (name) => text.startsWith(name) && !/\p{L}/u.test(text.charAt(name.length));
    return text && (names.some(beginsWith) ? text : capital(text)).replace(/\.?$/, ".");
}
export function runTime(nanoseconds) {
    const ms = Math.round(nanoseconds / 1e6);
    if (ms < 10_000) {
        return ms < 1000 ? `${ms}ms` : `${Math.round(ms / 100) / 10}s`;
    }
    const s = Math.round(ms / 1000);
    return s > 60 && s < 3600 && s % 60 > 0 ? `${duration(s)}${s % 60}s` : duration(s);
}
const dateParts = { month: "short", day: "numeric", hour: "2-digit", minute: "2-digit", second: "2-digit", hourCycle: "h23", timeZoneName: "short" };
export function datesIn(timeZone) {
    try {
        const thisYear = new Intl.DateTimeFormat("en", { ...dateParts, timeZone });
        const otherYear = new Intl.DateTimeFormat("en", { ...dateParts, timeZone, year: "numeric" });
        return (time) => {
            const d = new Date(time);
            return (d.getFullYear() === new Date().getFullYear() ? thisYear : otherYear).format(d);
        };
    }
    catch {
        return datesIn();
    }
}
