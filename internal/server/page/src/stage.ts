import { get, s, still } from "./dom.js";
import { arrange, type Box, type Point, type Traveller } from "./lanes.js";
import { type Layout, layOut, placeCaptions } from "./layout.js";
import { Links } from "./links.js";
import { press } from "./press.js";
import type { Source } from "./source.js";
import type { Store } from "./store.js";
import { hideTip, tip } from "./tip.js";
import type { Frame, Message, Peer } from "./types.js";
import { standing, tone } from "./words.js";

// Chosen tells which peer, link or message somebody has clicked.
export interface Chosen {
  peer(i: number, at: SVGElement): void;
  link(i: number, j: number, at: SVGElement): void;
  message(m: Message, at: SVGElement): void;
}

const ring = 2 * Math.PI;
const queueMax = 8; // how many messages of a link are drawn; the rest appear when they move up

// Stage shows the peers of a frame, and the messages on their way.
export class Stage {
  private readonly svg = get<SVGSVGElement>("#stage");
  private readonly links: Links;
  private readonly nodes = s("g");
  private readonly letters = s("g");
  private readonly centre = s("g", { class: "resource" });
  private readonly shown = new Map<number, SVGGElement>();
  private layout: Layout = { places: [], centre: { x: 0, y: 0 }, radius: 0, width: 0, height: 0 };
  private captions: Box[] = [];
  private source?: Source;
  private frame?: Frame;
  private at = -1;
  private peers: SVGGElement[] = [];
  private term = 5; // the longest lease so far, in seconds

  constructor(private readonly store: Store, private readonly chosen: Chosen) {
    this.links = new Links((i: number, j: number, at: SVGElement): void => chosen.link(i, j, at));
    this.svg.append(this.links.group, this.centre, this.nodes, this.letters);
    store.watch(() => this.update());
    new ResizeObserver(() => this.update(true)).observe(this.svg);
  }

  private update(resized = false): void {
    const { frame, source, at } = this.store;
    if (!frame || !source || (!resized && frame === this.frame)) {
      return;
    }
    const forward = !resized && source === this.source && at === this.at + 1;
    if (source !== this.source) {
      // Each run numbers its messages from 1.
      this.shown.clear();
      this.letters.replaceChildren();
      hideTip();
    }
    this.source = source;
    this.frame = frame;
    this.at = at;

    const { width, height } = this.svg.getBoundingClientRect();
    this.layout = layOut(frame.peers.length, source.shape, width, height);
    this.captions = placeCaptions(this.layout, frame.peers.map((p: Peer): number => 7.2 * this.caption(p).length));
    this.links.draw(frame, source, this.layout.places);
    this.drawCentre(frame);
    if (this.peers.length !== frame.peers.length) {
      this.peers = frame.peers.map((_, i) => this.node(i));
      this.nodes.replaceChildren(...this.peers);
    }
    frame.peers.forEach((p, i) => this.drawPeer(frame, p, i));
    this.drawLetters(frame, forward, resized);
  }

  // drawCentre shows the resource that the lock protects, once somebody has written to it.
  private drawCentre(frame: Frame): void {
    const r = frame.resource;
    if (!r || r.writer < 0) {
      this.centre.replaceChildren();
      return;
    }
    const { x, y } = this.layout.centre;
    const writes = frame.step.startsWith("f");
    const from = this.layout.places[r.writer];
    this.centre.replaceChildren(
      ...(writes ? [s("line", { class: r.ok ? "write" : "write refused", x1: from.x, y1: from.y, x2: x, y2: y })] : []),
      s("path", { class: "store", d: `M${x - 26} ${y - 16}v32c0 12 52 12 52 0v-32c0 12-52 12-52 0c0-12 52-12 52 0` }),
      s("text", { x, y: y + 10 }, String(r.token)),
      s("text", { class: "caption", x, y: y + 42 }, writes && !r.ok ? "refused: older fencing token" : "resource: last fencing token"),
    );
  }

  // node makes what stays the same of a peer, so that it keeps the focus.
  private node(i: number): SVGGElement {
    const g = s("g", { tabindex: 0, role: "button" });
    press(g, () => this.chosen.peer(i, g));
    tip(g, () => `${this.frame?.peers[i].name}: ${this.frame?.peers[i].why}`);
    return g;
  }

  private drawPeer(frame: Frame, p: Peer, i: number): void {
    const [g, r, { x, y }] = [this.peers[i], this.layout.radius, this.layout.places[i]];
    g.setAttribute("class", `peer ${standing(p)}${frame.actor === i ? " actor" : ""}`);
    g.setAttribute("transform", `translate(${x} ${y})`);
    g.setAttribute("data-peer", p.name);
    g.setAttribute("aria-label", `Peer ${p.name}, ${stateOf(p, this.store.source?.kind === "live")}. ${p.why}`);
    const parts: Element[] = [s("circle", { class: "halo", r: r + 9 }), s("circle", { class: "body", r })];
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
    if (p.rests) {
      parts.push(s("circle", { class: "rests", cx: -r * 0.75, cy: -r * 0.7, r: 9 }));
    }
    parts.push(s("text", { class: "caption", x: this.captions[i].x - x, y: this.captions[i].y - y + 4 }, this.caption(p)));
    // What is replaced in the middle of a click hears nothing of it.
    parts.forEach((part, k) => g.children[k]?.isEqualNode(part) || (g.children[k] ? g.children[k].replaceWith(part) : g.append(part)));
    while (g.children.length > parts.length) {
      g.lastElementChild?.remove();
    }
  }

  private caption(p: Peer): string {
    return caption(p, this.store.source?.kind === "live");
  }

  // slots returns where each message waits.
  private slots(messages: Message[], dots: boolean): Box[] {
    const { places, radius, width } = this.layout;
    const bodies = places.map((place: Point): Box => ({ ...place, width: 1.7 * radius, height: 1.7 * radius }));
    const travellers = messages.map((m: Message): Traveller => ({
      link: `${m.from} ${m.to}`,
      from: places[m.from],
      to: places[m.to],
      age: this.at - m.sent,
      width: dots ? 16 : widthOf(m),
      height: dots ? 16 : 20,
    }));
    return arrange(travellers, [...bodies, ...this.captions], width);
  }

  private drawLetters(frame: Frame, forward: boolean, resized: boolean): void {
    const time = still() || resized ? 0 : forward ? Math.min(600, this.store.pace * 0.85) : 160;
    // Where there is no room for words, messages are dots.
    const dots = this.letters.classList.toggle("dots", frame.messages.length > this.layout.width / 45);
    const messages = visible(frame.messages);
    const slots = this.slots(messages, dots);
    const left = new Set(this.shown.keys());
    for (const [k, m] of messages.entries()) {
      let g = this.shown.get(m.id);
      if (!g) {
        g = this.letter(m);
        this.shown.set(m.id, g);
        this.letters.append(g);
        if (forward) {
          move(g, this.layout.places[m.from], 0);
          g.getBoundingClientRect(); // so that the browser begins here
        }
      }
      g.classList.toggle("late", m.late === true);
      aim(g, slots[k], this.layout.places[m.to]);
      move(g, slots[k], time);
      left.delete(m.id);
    }
    for (const id of left) {
      const g = this.shown.get(id);
      this.shown.delete(id);
      if (g && forward && id === frame.got && frame.actor >= 0) {
        move(g, this.layout.places[frame.actor], time);
        g.classList.add("read");
        setTimeout(() => g.remove(), time);
      } else {
        g?.remove();
      }
    }
  }

  private letter(m: Message): SVGGElement {
    const width = widthOf(m);
    const names = this.frame?.peers.map((p) => p.name) ?? [];
    const text = `${m.kind} from ${names[m.from]} to ${names[m.to]}${m.says ? `, ${m.says}` : ""}. Why: ${m.why}.`;
    const g = s("g", { class: `letter ${tone(m)}`, tabindex: 0, role: "button", "aria-label": text, "data-message": m.id });
    g.append(s("path", { class: "head", d: "M-2 -5L8 0L-2 5z" }), s("rect", { x: -width / 2, y: -10, width, height: 20, rx: 10 }), s("text", { dy: "0.35em" }, m.kind));
    press(g, () => this.chosen.message(m, g));
    tip(g, () => text);
    return g;
  }
}

const widthOf = (m: Message): number => 14 + 6.4 * m.kind.length;

// visible leaves out the messages that are far back on their link.
function visible(messages: Message[]): Message[] {
  const counts = new Map<string, number>();
  return messages.filter((m: Message): boolean => {
    const count = (counts.get(`${m.from} ${m.to}`) ?? 0) + 1;
    counts.set(`${m.from} ${m.to}`, count);
    return count <= queueMax;
  });
}

// aim puts the arrowhead of a message on its rim, pointing to the receiver.
function aim(g: SVGGElement, box: Box, receiver: Point): void {
  const angle = Math.atan2(receiver.y - box.y, receiver.x - box.x);
  const radius = box.height / 2;
  // Unless it points steeply up or down, it sits on one of the round ends.
  const along = (box.width / 2 - radius) * Math.max(-1, Math.min(1, 2.5 * Math.cos(angle)));
  g.querySelector(".head")?.setAttribute("transform", `translate(${along} 0) rotate(${(angle * 360) / ring}) translate(${radius} 0)`);
}

function move(g: SVGGElement, to: Point, time: number): void {
  g.style.transitionDuration = `${time}ms`;
  g.style.transform = `translate(${to.x.toFixed(1)}px, ${to.y.toFixed(1)}px)`;
}

function stateOf(p: Peer, live: boolean): string {
  if (live && p.condition === "dead") {
    return "no answer";
  }
  const at = { idle: "not interested", waiting: "waiting", inside: "inside" }[p.phase];
  return p.condition === "running" ? at : `${p.condition}, ${at}`;
}

// caption is what stands next to a peer. Where messages are drawn, "token" is one of them, so the
// fencing token needs its full name.
function caption(p: Peer, live: boolean): string {
  if (p.condition === "dead") {
    return live ? "no answer" : "dead"; // A real peer may only be cut off.
  }
  if (p.phase === "inside") {
    return p.token ? `${live ? "token" : "fencing token"} ${String(p.token).replace(/^\d{4,}(\d{6})$/, "…$1")}` : "inside"; // A real token is too wide.
  }
  if (p.rests) {
    return `has the ${p.rests}`;
  }
  return p.phase === "waiting" ? "waits" : p.clock === undefined ? "" : `clock ${p.clock}`;
}
