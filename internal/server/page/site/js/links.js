import { patch, s } from "./dom.js";
import { press } from "./press.js";
export class Links {
    choose;
    group = s("g");
    elements = new Map();
    source;
    count = 0;
    constructor(choose) {
        this.choose = choose;
    }
    draw(frame, source, places) {
        if (source !== this.source || places.length !== this.count) {
            this.elements.clear();
            this.group.replaceChildren();
        }
        this.source = source;
        this.count = places.length;
        const busy = new Set(frame.messages.map((m) => keyOf(m.from, m.to)));
        for (let i = 0; i < places.length; i++) {
            for (let j = i + 1; j < places.length; j++) {
                const faults = (frame.links ?? []).filter((l) => keyOf(l.from, l.to) === keyOf(i, j));
                const g = picture(places, i, j, faults);
                if (source.shape && inShape(source.shape, places.length, i, j)) {
                    g.classList.add("route");
                }
                else if (source.shape && faults.length === 0 && !busy.has(keyOf(i, j))) {
                    g.classList.add("spare");
                }
                if (source.kind === "playground") {
                    const state = g.classList.contains("cut") ? ", cut" : "";
                    g.setAttribute("tabindex", "0");
                    g.setAttribute("role", "button");
                    g.setAttribute("aria-label", `Link between ${frame.peers[i].name} and ${frame.peers[j].name}${state}`);
                    g.append(line("touch", places[i], places[j]));
                }
                this.show(i, j, g);
            }
        }
    }
    show(i, j, g) {
        const shown = this.elements.get(keyOf(i, j));
        if (shown) {
            patch(shown, g);
            return;
        }
        if (g.hasAttribute("tabindex")) {
            press(g, () => this.choose(i, j, g));
        }
        this.elements.set(keyOf(i, j), g);
        this.group.append(g);
    }
}
function keyOf(i, j) {
    return `${Math.min(i, j)} ${Math.max(i, j)}`;
}
function inShape(shape, count, i, j) {
    return shape.ring ? j === i + 1 || j - i === count - 1 : shape.parents?.[j] === i;
}
function line(kind, a, b) {
    return s("line", { class: kind, x1: a.x, y1: a.y, x2: b.x, y2: b.y });
}
function picture(places, i, j, faults) {
    const [a, b] = [places[i], places[j]];
    const cuts = faults.filter((l) => l.cut === true);
    const g = s("g", { class: cuts.length > 0 ? "link cut" : faults.length > 0 ? "link noticed" : "link" }, line("wire", a, b));
    if (cuts.length === 0) {
        return g;
    }
    const isOneWay = cuts.length === 1;
    const [from, to] = [places[cuts[0].from], places[cuts[0].to]];
    const angle = isOneWay ? (Math.atan2(to.y - from.y, to.x - from.x) * 180) / Math.PI : 0;
    const [x, y] = [(a.x + b.x) / 2, (a.y + b.y) / 2];
    g.append(s("circle", { cx: x, cy: y, r: 11 }), s("text", { x, y, transform: `rotate(${angle} ${x} ${y})`, dy: "0.36em" }, isOneWay ? "➤" : "✕"));
    return g;
}
