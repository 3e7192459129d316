import { get, s, still } from "./dom.js";
import { arrange, within } from "./lanes.js";
import { hideTip, tip } from "./tip.js";
import { standing, tone } from "./words.js";
const ring = 2 * Math.PI;
const queueMax = 8;
export class Stage {
    store;
    chosen;
    svg = get("#stage");
    links = s("g");
    nodes = s("g");
    letters = s("g");
    centre = s("g", { class: "resource" });
    shown = new Map();
    places = [];
    centreAt = { x: 0, y: 0 };
    size = 30;
    width = 0;
    source;
    frame;
    at = -1;
    peers = [];
    term = 5;
    drawn = "";
    constructor(store, chosen) {
        this.store = store;
        this.chosen = chosen;
        this.svg.append(this.links, this.centre, this.nodes, this.letters);
        store.watch(() => this.update());
        new ResizeObserver(() => this.update(true)).observe(this.svg);
    }
    update(resized = false) {
        const { frame, source, at } = this.store;
        if (!frame || !source || (!resized && frame === this.frame)) {
            return;
        }
        const forward = !resized && source === this.source && at === this.at + 1;
        if (source !== this.source) {
            this.shown.clear();
            this.letters.replaceChildren();
            hideTip();
        }
        this.source = source;
        this.frame = frame;
        this.at = at;
        this.placePeers(frame.peers.length);
        this.drawLinks(frame);
        this.drawCentre(frame);
        if (this.peers.length !== frame.peers.length) {
            this.peers = frame.peers.map((_, i) => this.node(i));
            this.nodes.replaceChildren(...this.peers);
        }
        frame.peers.forEach((p, i) => this.drawPeer(frame, p, i));
        this.drawLetters(frame, forward, resized);
    }
    placePeers(count) {
        const { width, height } = this.svg.getBoundingClientRect();
        this.width = width;
        this.size = count > 6 || width < 480 ? 24 : 32;
        const start = count === 2 ? ring / 2 : -ring / 4;
        const angles = Array.from({ length: count }, (_, i) => start + (ring * i) / count);
        const lowest = Math.max(...angles.map(Math.sin));
        const top = this.size + 12;
        const bottom = height - this.size - 30;
        const ry = count === 2 ? 0 : (bottom - top) / (1 + lowest);
        const rx = Math.min(width / 2 - this.size - 16, Math.max(ry * 1.45, height * 0.5));
        this.centreAt = { x: width / 2, y: count === 2 ? height / 2 - 10 : top + ry };
        this.places = angles.map((angle) => ({ x: this.centreAt.x + rx * Math.cos(angle), y: this.centreAt.y + ry * Math.sin(angle) }));
    }
    drawLinks(frame) {
        const wrong = new Map((frame.links ?? []).map((l) => [`${l.from} ${l.to}`, l]));
        const key = JSON.stringify([this.places, frame.links, this.store.source?.kind]);
        if (key === this.drawn) {
            return;
        }
        this.drawn = key;
        const lines = [];
        for (let i = 0; i < this.places.length; i++) {
            for (let j = i + 1; j < this.places.length; j++) {
                const [there, back] = [wrong.get(`${i} ${j}`)?.cut, wrong.get(`${j} ${i}`)?.cut];
                const [a, b] = [this.places[i], this.places[j]];
                const noticed = wrong.has(`${i} ${j}`) || wrong.has(`${j} ${i}`);
                const g = s("g", { class: there || back ? "link cut" : noticed ? "link noticed" : "link" });
                g.append(s("line", { class: "wire", x1: a.x, y1: a.y, x2: b.x, y2: b.y }));
                if (there || back) {
                    const mark = there && back ? "✕" : "➤";
                    const from = there ? a : b;
                    const to = there ? b : a;
                    const angle = there && back ? 0 : (Math.atan2(to.y - from.y, to.x - from.x) * 360) / ring;
                    const [x, y] = [(a.x + b.x) / 2, (a.y + b.y) / 2];
                    g.append(s("circle", { cx: x, cy: y, r: 11 }), s("text", { x, y, transform: `rotate(${angle} ${x} ${y})`, dy: "0.36em" }, mark));
                }
                if (this.store.source?.kind === "playground") {
                    const touch = s("line", { class: "touch", x1: a.x, y1: a.y, x2: b.x, y2: b.y });
                    touch.addEventListener("click", () => this.chosen.link(i, j, g));
                    g.append(touch);
                }
                lines.push(g);
            }
        }
        this.links.replaceChildren(...lines);
    }
    drawCentre(frame) {
        const r = frame.resource;
        if (!r || r.writer < 0) {
            this.centre.replaceChildren();
            return;
        }
        const { x, y } = this.centreAt;
        const writes = frame.step.startsWith("f");
        const from = this.places[r.writer];
        this.centre.replaceChildren(...(writes ? [s("line", { class: r.ok ? "write" : "write refused", x1: from.x, y1: from.y, x2: x, y2: y })] : []), s("path", { class: "store", d: `M${x - 26} ${y - 16}v32c0 12 52 12 52 0v-32c0 12-52 12-52 0c0-12 52-12 52 0` }), s("text", { x, y: y + 10 }, String(r.token)), s("text", { class: "caption", x, y: y + 42 }, writes && !r.ok ? "refused: older fencing token" : "resource: last fencing token"));
    }
    node(i) {
        const g = s("g", { tabindex: 0, role: "button" });
        press(g, () => this.chosen.peer(i, g));
        tip(g, () => `${this.frame?.peers[i].name}: ${this.frame?.peers[i].why}`);
        return g;
    }
    drawPeer(frame, p, i) {
        const [g, r, { x, y }] = [this.peers[i], this.size, this.places[i]];
        g.setAttribute("class", `peer ${standing(p)}${frame.actor === i ? " actor" : ""}`);
        g.setAttribute("transform", `translate(${x} ${y})`);
        g.setAttribute("data-peer", p.name);
        g.setAttribute("aria-label", `Peer ${p.name}, ${stateOf(p, this.store.source?.kind === "live")}. ${p.why}`);
        const parts = [s("circle", { class: "halo", r: r + 9 }), s("circle", { class: "body", r })];
        if (p.lease !== undefined && p.lease > 0) {
            const around = ring * (r + 5);
            this.term = Math.max(this.term, p.lease);
            const left = ((around * p.lease) / this.term).toFixed(1);
            parts.push(s("circle", { class: "lease", r: r + 5, transform: "rotate(-90)", "stroke-dasharray": `${left} ${around.toFixed(1)}` }));
        }
        parts.push(s("text", { class: p.name.length > 3 ? "name long" : "name", dy: "0.36em" }, p.name));
        if (p.condition !== "running") {
            parts.push(s("text", { class: "mark", x: r * 0.8, y: -r * 0.6 }, p.condition === "dead" ? "✕" : "❚❚"));
        }
        const below = this.captionBox(p, i);
        parts.push(s("text", { class: "caption", x: below.x - x, y: r + 20 }, this.caption(p)));
        parts.forEach((part, k) => g.children[k]?.isEqualNode(part) || (g.children[k] ? g.children[k].replaceWith(part) : g.append(part)));
        while (g.children.length > parts.length) {
            g.lastElementChild?.remove();
        }
    }
    caption(p) {
        return caption(p, this.store.source?.kind === "live");
    }
    captionBox(p, i) {
        const width = 7.2 * this.caption(p).length;
        return { x: within(this.places[i].x, width, this.width), y: this.places[i].y + this.size + 16, width, height: 14 };
    }
    slots(frame, messages, dots) {
        const obstacles = frame.peers.flatMap((p, i) => [
            { ...this.places[i], width: 1.7 * this.size, height: 1.7 * this.size },
            this.captionBox(p, i),
        ]);
        const travellers = messages.map((m) => ({
            link: `${m.from} ${m.to}`,
            from: this.places[m.from],
            to: this.places[m.to],
            age: this.at - m.sent,
            width: dots ? 16 : widthOf(m),
            height: dots ? 16 : 20,
        }));
        return arrange(travellers, obstacles, this.width);
    }
    drawLetters(frame, forward, resized) {
        const time = still() || resized ? 0 : forward ? Math.min(600, this.store.pace * 0.85) : 160;
        const dots = this.letters.classList.toggle("dots", frame.messages.length > this.width / 45);
        const messages = visible(frame.messages);
        const slots = this.slots(frame, messages, dots);
        const left = new Set(this.shown.keys());
        for (const [k, m] of messages.entries()) {
            let g = this.shown.get(m.id);
            if (!g) {
                g = this.letter(m);
                this.shown.set(m.id, g);
                this.letters.append(g);
                if (forward) {
                    move(g, this.places[m.from], 0);
                    g.getBoundingClientRect();
                }
            }
            g.classList.toggle("late", m.late === true);
            move(g, slots[k], time);
            left.delete(m.id);
        }
        for (const id of left) {
            const g = this.shown.get(id);
            this.shown.delete(id);
            if (g && forward && id === frame.got && frame.actor >= 0) {
                move(g, this.places[frame.actor], time);
                g.classList.add("read");
                setTimeout(() => g.remove(), time);
            }
            else {
                g?.remove();
            }
        }
    }
    letter(m) {
        const width = widthOf(m);
        const names = this.frame?.peers.map((p) => p.name) ?? [];
        const text = `${m.kind} from ${names[m.from]} to ${names[m.to]}${m.says ? `, ${m.says}` : ""}. Why: ${m.why}.`;
        const g = s("g", { class: `letter ${tone(m)}`, tabindex: 0, role: "button", "aria-label": text, "data-message": m.id });
        g.append(s("rect", { x: -width / 2, y: -10, width, height: 20, rx: 10 }), s("text", { dy: "0.35em" }, m.kind));
        press(g, () => this.chosen.message(m, g));
        tip(g, () => text);
        return g;
    }
}
const widthOf = (m) => 14 + 6.4 * m.kind.length;
function visible(messages) {
    const counts = new Map();
    return messages.filter((m) => {
        const count = (counts.get(`${m.from} ${m.to}`) ?? 0) + 1;
        counts.set(`${m.from} ${m.to}`, count);
        return count <= queueMax;
    });
}
function press(g, act) {
    let down = false;
    const pressed = () => {
        hideTip();
        act();
    };
    g.addEventListener("click", pressed);
    g.addEventListener("blur", () => (down = false));
    g.addEventListener("keydown", (e) => {
        if (e.key === "Enter" || e.key === " ") {
            e.preventDefault();
            e.stopPropagation();
            down = true;
        }
    });
    g.addEventListener("keyup", () => {
        if (down) {
            down = false;
            pressed();
        }
    });
}
function move(g, to, time) {
    g.style.transitionDuration = `${time}ms`;
    g.style.transform = `translate(${to.x.toFixed(1)}px, ${to.y.toFixed(1)}px)`;
}
function stateOf(p, live) {
    if (live && p.condition === "dead") {
        return "no answer";
    }
    const at = { idle: "not interested", waiting: "waiting", inside: "inside" }[p.phase];
    return p.condition === "running" ? at : `${p.condition}, ${at}`;
}
function caption(p, live) {
    if (p.condition === "dead") {
        return live ? "no answer" : "dead";
    }
    if (p.phase === "inside") {
        return p.token ? `${live ? "token" : "fencing token"} ${String(p.token).replace(/^\d{4,}(\d{6})$/, "…$1")}` : "inside";
    }
    return p.phase === "waiting" ? "waits" : p.clock === undefined ? "" : `clock ${p.clock}`;
}
