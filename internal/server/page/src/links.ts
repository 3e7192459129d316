import { patch, s } from "./dom.js";
import type { Point } from "./lanes.js";
import { press } from "./press.js";
import type { Source } from "./source.js";
import type { Frame, Link, Message, Shape } from "./types.js";

// Links draws the links between the peers. Their elements stay, so that a link keeps the focus.
export class Links {
  readonly group = s("g");
  private readonly elements = new Map<string, SVGGElement>();
  private source?: Source;
  private count = 0;

  constructor(private readonly choose: (i: number, j: number, at: SVGElement) => void) {}

  draw(frame: Frame, source: Source, places: Point[]): void {
    if (source !== this.source || places.length !== this.count) {
      this.elements.clear();
      this.group.replaceChildren();
    }
    this.source = source;
    this.count = places.length;

    const busy = new Set(frame.messages.map((m: Message): string => keyOf(m.from, m.to)));
    for (let i = 0; i < places.length; i++) {
      for (let j = i + 1; j < places.length; j++) {
        const faults = (frame.links ?? []).filter((l: Link): boolean => keyOf(l.from, l.to) === keyOf(i, j));
        const g = picture(places, i, j, faults);

        // A restart sends messages over all links, even those that the algorithm does not use.
        if (source.shape && inShape(source.shape, places.length, i, j)) {
          g.classList.add("route");
        } else if (source.shape && faults.length === 0 && !busy.has(keyOf(i, j))) {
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

  private show(i: number, j: number, g: SVGGElement): void {
    const shown = this.elements.get(keyOf(i, j));
    if (shown) {
      patch(shown, g);
      return;
    }

    if (g.hasAttribute("tabindex")) {
      press(g, (): void => this.choose(i, j, g));
    }
    this.elements.set(keyOf(i, j), g);
    this.group.append(g);
  }
}

// keyOf names the link between two peers, in either direction.
function keyOf(i: number, j: number): string {
  return `${Math.min(i, j)} ${Math.max(i, j)}`;
}

// inShape reports whether an algorithm uses the link between peer i and a later peer j.
function inShape(shape: Shape, count: number, i: number, j: number): boolean {
  return shape.ring ? j === i + 1 || j - i === count - 1 : shape.parents?.[j] === i;
}

function line(kind: string, a: Point, b: Point): SVGLineElement {
  return s("line", { class: kind, x1: a.x, y1: a.y, x2: b.x, y2: b.y });
}

// picture draws a link with its faults.
function picture(places: Point[], i: number, j: number, faults: Link[]): SVGGElement {
  const [a, b] = [places[i], places[j]];
  const cuts = faults.filter((l: Link): boolean => l.cut === true);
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
