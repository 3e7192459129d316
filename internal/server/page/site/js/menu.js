import { get, h } from "./dom.js";
const deeds = [
    ["r", "Ask for the lock"],
    ["R", "Ask to share it"],
    ["c", "Give up the request"],
    ["l", "Leave"],
    ["f", "Write to the resource"],
    ["w", "Look at the clock"],
    ["s", "Start it again"],
    ["q", "Let it go on"],
    ["p", "Pause it", true],
    ["k", "Kill it", true],
];
export const letter = (i) => String.fromCharCode(97 + i);
export class Menu {
    store;
    box = get("#menu");
    opener;
    about;
    constructor(store) {
        this.store = store;
        document.addEventListener("pointerdown", (e) => {
            if (!this.box.contains(e.target)) {
                this.close();
            }
        });
        this.box.addEventListener("keydown", (e) => this.key(e));
        store.watch(() => {
            if (store.frame !== this.about && store.source?.kind !== "live") {
                this.close();
            }
        });
    }
    can(step) {
        return (this.store.frame?.can ?? "").split(" ").includes(step);
    }
    first(i) {
        return ["r", "l", "c", "s", "q"].map((op) => op + letter(i)).find((step) => this.can(step));
    }
    peer(i, at) {
        const p = this.store.frame?.peers[i];
        if (p) {
            const choices = deeds.map(([op, text, fault]) => ({ text, step: op + letter(i), fault })).filter((c) => this.can(c.step));
            this.open(at, `Peer ${p.name}`, p.why, choices);
        }
    }
    link(i, j, at) {
        const cut = (from, to) => this.store.frame?.links?.some((l) => l.from === from && l.to === to && l.cut) ?? false;
        const [a, b] = [letter(i), letter(j)];
        const choices = [];
        if (!cut(i, j) || !cut(j, i)) {
            choices.push({ text: "Cut it in both directions", step: `X${a}${b}`, fault: true });
        }
        for (const [from, to, broken] of [[a, b, cut(i, j)], [b, a, cut(j, i)]]) {
            if (!broken) {
                choices.push({ text: `Cut it from ${from} to ${to} only`, step: `x${from}${to}`, fault: true });
            }
        }
        if (cut(i, j) || cut(j, i)) {
            choices.unshift({ text: "Repair it", step: `O${a}${b}` });
        }
        this.open(at, `Link between ${a} and ${b}`, "Messages on a cut link wait. None is lost.", choices);
    }
    message(m, at) {
        const [from, to] = [letter(m.from), letter(m.to)];
        const older = this.store.frame?.messages.some((o) => o.from === m.from && o.to === m.to && o.id < m.id);
        const choices = [
            { text: older ? "Deliver the one before it" : "Deliver it now", step: `d${from}${to}` },
            { text: "Delay it until nothing else happens", step: `z${from}${to}`, fault: true },
        ].filter((c) => this.can(c.step));
        const order = older ? " Messages on a link arrive in order, and an older one is before it." : "";
        this.open(at, `${m.kind} from ${from} to ${to}`, `${m.says ? `It says: ${m.says}. ` : ""}Why it was sent: ${m.why}.${order}`, choices);
    }
    open(at, title, text, choices) {
        this.opener = at;
        this.about = this.store.frame;
        this.store.held = true;
        const act = this.store.source?.act !== undefined;
        const buttons = choices.map((c) => h("button", {
            type: "button",
            class: c.fault ? "fault" : "",
            "data-step": c.step,
            click: () => {
                this.close();
                void this.store.act(() => c.step);
            },
        }, c.text));
        this.box.replaceChildren(h("h3", {}, title), h("p", {}, text), ...(act ? buttons : []));
        this.box.hidden = false;
        const [near, own] = [at.getBoundingClientRect(), this.box.getBoundingClientRect()];
        const right = near.right + 10 + own.width < innerWidth;
        const left = right ? near.right + 10 : Math.max(8, near.left - own.width - 10);
        this.box.style.left = `${Math.min(left, innerWidth - own.width - 8) + scrollX}px`;
        this.box.style.top = `${Math.max(8, Math.min(near.top, innerHeight - own.height - 8)) + scrollY}px`;
        (buttons[0] ?? this.box).focus({ preventScroll: true });
    }
    close() {
        if (this.box.hidden) {
            return;
        }
        const inside = this.box.contains(document.activeElement);
        this.box.hidden = true;
        this.store.held = false;
        if (inside) {
            this.opener?.focus({ preventScroll: true });
        }
    }
    key(e) {
        e.stopPropagation();
        const buttons = [...this.box.querySelectorAll("button")];
        const at = buttons.indexOf(document.activeElement);
        const to = { ArrowDown: at + 1, ArrowUp: at - 1 + buttons.length }[e.key];
        if (e.key === "Escape" || e.key === "Tab") {
            e.preventDefault();
            this.close();
        }
        else if (to !== undefined && buttons.length > 0) {
            e.preventDefault();
            buttons[to % buttons.length].focus();
        }
    }
}
