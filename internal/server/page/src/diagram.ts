import { get, s, still } from "./dom.js";
import type { Store } from "./store.js";
import type { Frame, Message } from "./types.js";
import { standing, tone } from "./words.js";

const column = 30; // the width of a step
const margin = 44; // for the names of the peers
const earlierMax = 8; // how many messages of a link are drawn that were sent before the visible steps

// Flight is a message from its sending to its end.
interface Flight {
  message: Message;
  end?: number; // the step in which it arrived or was lost
  lost?: boolean;
}

// Diagram draws the frames as a space-time diagram: a line for each peer, an arrow for each
// message, and time to the right. It draws only what can be seen.
export class Diagram {
  private readonly svg = get<SVGSVGElement>("#diagram");
  private readonly field = s("g", { class: "field" });
  private readonly names = s("g", { class: "names" });
  private readonly hint = get("#hint");
  private flights = new Map<number, Flight>();
  private read: Frame[] = []; // the frames that flights are about

  constructor(private readonly store: Store) {
    this.svg.append(this.field, this.names);
    store.watch(() => this.update());
    new ResizeObserver(() => this.update()).observe(this.svg);
    this.svg.addEventListener("click", (e) => {
      const at = Math.round((e.clientX - this.svg.getBoundingClientRect().left - margin) / column + this.start - 0.5);
      if (at >= 0 && at <= store.end) {
        store.go(at);
      }
    });
  }

  private start = 0; // the first step that can be seen

  private get lane(): number {
    const count = this.store.frame?.peers.length ?? 1;
    return count > 6 ? 24 : 32;
  }

  private y(peer: number): number {
    return this.lane * (peer + 0.5) + 8;
  }

  private x(at: number): number {
    return margin + column * (at + 0.5);
  }

  private update(): void {
    const { frame, source, at, end } = this.store;
    if (!frame || !source) {
      return;
    }
    this.follow(source.frames);
    const width = this.svg.clientWidth;
    const height = this.lane * frame.peers.length + 16;
    this.svg.style.height = `${height}px`;
    const room = Math.floor((width - margin) / column);
    // The step that is looked at stays where it is, and there is room for what comes.
    this.start = Math.max(0, Math.min(at - Math.floor(room * 0.7), end - room + 2));
    const first = Math.max(0, this.start - 2);
    const last = Math.min(end, this.start + room + 1);
    const marks: Element[] = [s("rect", { class: "now", x: this.x(at) - column / 2, y: 0, width: column, height, rx: 5 })];
    frame.peers.forEach((_, i) => marks.push(...this.drawLane(source.frames, i, first, last)));
    marks.push(...this.visible(first, last, end).flatMap((f) => this.drawFlight(f, end)));
    source.frames.slice(first, last + 1).forEach((f, k) => {
      if (f.actor >= 0) {
        const cls = f.verdict.ok ? "event" : "event broken";
        marks.push(s("circle", { class: cls, cx: this.x(first + k), cy: this.y(f.actor), r: f.verdict.ok ? 3 : 6 }));
      }
    });
    this.hint.hidden = source.kind !== "playground" || this.x(end + 1) > width / 2;
    if (at < end) {
      marks.push(s("rect", { class: "future", x: this.x(at) + column / 2, y: 0, width: (end - at + 1) * column, height }));
    }
    this.field.replaceChildren(...marks);
    this.field.style.transitionDuration = still() ? "0s" : "0.25s";
    this.field.style.transform = `translateX(${-this.start * column}px)`;
    this.names.replaceChildren(
      s("rect", { class: "edge", x: 0, y: 0, width: margin - 8, height }),
      ...frame.peers.map((p, i) => s("text", { class: p.phase, x: 16, y: this.y(i), dy: "0.36em" }, p.name)),
    );
  }

  // visible returns the flights to draw between two steps. Of the messages that have piled up
  // on a link before, it keeps the oldest, and those that end here.
  private visible(first: number, last: number, end: number): Flight[] {
    const earlier = new Map<string, number>();
    return [...this.flights.values()].filter((f) => {
      const { sent, from, to } = f.message;
      if (sent > last || (f.end ?? end) < first) {
        return false;
      }
      if (sent >= first || (f.end !== undefined && f.end <= last)) {
        return true;
      }
      const count = (earlier.get(`${from} ${to}`) ?? 0) + 1;
      earlier.set(`${from} ${to}`, count);
      return count <= earlierMax;
    });
  }

  // follow brings the flights up to date with the frames.
  private follow(frames: Frame[]): void {
    const known = this.read.length;
    if (known > frames.length || (known > 0 && frames[known - 1] !== this.read[known - 1]) || frames[0] !== this.read[0]) {
      this.flights = new Map();
      this.read = [];
    }
    for (let k = this.read.length; k < frames.length; k++) {
      const frame = frames[k];
      const under = new Set(frame.messages.map((m) => m.id));
      for (const m of this.read[k - 1]?.messages ?? []) {
        const flight = this.flights.get(m.id);
        if (flight && !under.has(m.id)) {
          flight.end = k;
          flight.lost = m.id !== frame.got;
        }
      }
      for (const m of frame.messages) {
        if (!this.flights.has(m.id)) {
          this.flights.set(m.id, { message: m });
        }
      }
      this.read.push(frame);
    }
  }

  // drawLane draws a peer's line: broad while it is inside, striped while it waits.
  private drawLane(frames: Frame[], peer: number, from: number, to: number): Element[] {
    const parts: Element[] = [];
    const y = this.y(peer);
    const state = (k: number): string => {
      const p = frames[k].peers[peer];
      return p ? standing(p) : "idle dead";
    };
    for (let k = from; k <= to; ) {
      let end = k + 1;
      while (end <= to && state(end) === state(k)) {
        end++;
      }
      const [x1, x2] = [this.x(k), end > to ? this.x(to) + column / 2 : this.x(end)];
      parts.push(s("line", { class: "line", x1, y1: y, x2, y2: y }), s("line", { class: `span ${state(k)}`, x1, y1: y, x2, y2: y }));
      k = end;
    }
    return parts;
  }

  private drawFlight(f: Flight, end: number): Element[] {
    const m = f.message;
    const [x1, y1] = [this.x(m.sent), this.y(m.from)];
    const cls = `flight ${tone(m)}${f.lost ? " lost" : ""}${f.end === undefined ? " under" : ""}`;
    let [x2, y2] = [this.x(f.end ?? end + 0.5), this.y(m.to)];
    if (f.end === undefined || f.lost) { // it has not come all the way
      y2 = y1 + (y2 - y1) * 0.6;
      x2 = f.lost ? x1 + (x2 - x1) * 0.6 : x2;
    }
    if (f.end === undefined) {
      return [s("path", { class: cls, d: `M${x1} ${y1}L${x2} ${y2}` }, s("title", {}, `${m.kind}: ${m.why}`))];
    }
    const length = Math.hypot(x2 - x1, y2 - y1) || 1;
    const [dx, dy] = [(x2 - x1) / length, (y2 - y1) / length];
    const [tx, ty] = [x2 - dx * 4, y2 - dy * 4];
    const head = f.lost
      ? `M${tx - 4} ${ty - 4}l8 8m0 -8l-8 8`
      : `M${tx - dx * 7 - dy * 3.5} ${ty - dy * 7 + dx * 3.5}L${tx} ${ty}L${tx - dx * 7 + dy * 3.5} ${ty - dy * 7 - dx * 3.5}`;
    return [s("path", { class: cls, d: `M${x1} ${y1}L${tx} ${ty}${head}` }, s("title", {}, `${m.kind}: ${m.why}`))];
  }
}
