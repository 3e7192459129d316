import { get, s, still } from "./dom.js";
import { arrange, type Box, type Point, type Traveller, within } from "./lanes.js";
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

// Stage shows the peers of a frame in a circle, and the messages on their way.
export class Stage {
  private readonly svg = get<SVGSVGElement>("#stage");
  private readonly links = s("g");
  private readonly nodes = s("g");
  private readonly letters = s("g");
  private readonly centre = s("g", { class: "resource" });
  private readonly shown = new Map<number, SVGGElement>();
  private places: Point[] = [];
  private centreAt: Point = { x: 0, y: 0 };
  private size = 30;
  private width = 0;
  private source?: Source;
  private frame?: Frame;
  private at = -1;
  private peers: SVGGElement[] = [];
  private term = 5; // the longest lease so far, in seconds
  private drawn = ""; // what the links look like

  constructor(private readonly store: Store, private readonly chosen: Chosen) {
    this.svg.append(this.links, this.centre, this.nodes, this.letters);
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

  // placePeers places the peers on an ellipse, the first at the top, and all in the middle.
  private placePeers(count: number): void {
    const { width, height } = this.svg.getBoundingClientRect();
    this.width = width;
    this.size = count > 6 || width < 480 ? 24 : 32;
    const start = count === 2 ? ring / 2 : -ring / 4;
    const angles = Array.from({ length: count }, (_, i) => start + (ring * i) / count);
    const lowest = Math.max(...angles.map(Math.sin));
    const top = this.size + 12;
    const bottom = height - this.size - 30; // for what stands below the lowest peer
    const ry = count === 2 ? 0 : (bottom - top) / (1 + lowest);
    const rx = Math.min(width / 2 - this.size - 16, Math.max(ry * 1.45, height * 0.5));
    this.centreAt = { x: width / 2, y: count === 2 ? height / 2 - 10 : top + ry };
    this.places = angles.map((angle) => ({ x: this.centreAt.x + rx * Math.cos(angle), y: this.centreAt.y + ry * Math.sin(angle) }));
  }

  private drawLinks(frame: Frame): void {
    const wrong = new Map((frame.links ?? []).map((l) => [`${l.from} ${l.to}`, l]));
    const key = JSON.stringify([this.places, frame.links, this.store.source?.kind]);
    if (key === this.drawn) {
      return;
    }
    this.drawn = key;
    const lines: Element[] = [];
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

  // drawCentre shows the resource that the lock protects, once somebody has written to it.
  private drawCentre(frame: Frame): void {
    const r = frame.resource;
    if (!r || r.writer < 0) {
      this.centre.replaceChildren();
      return;
    }
    const { x, y } = this.centreAt;
    const writes = frame.step.startsWith("f");
    const from = this.places[r.writer];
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
    const [g, r, { x, y }] = [this.peers[i], this.size, this.places[i]];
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
    const below = this.captionBox(p, i);
    parts.push(s("text", { class: "caption", x: below.x - x, y: r + 20 }, this.caption(p)));
    // What is replaced in the middle of a click hears nothing of it.
    parts.forEach((part, k) => g.children[k]?.isEqualNode(part) || (g.children[k] ? g.children[k].replaceWith(part) : g.append(part)));
    while (g.children.length > parts.length) {
      g.lastElementChild?.remove();
    }
  }

  private caption(p: Peer): string {
    return caption(p, this.store.source?.kind === "live");
  }

  // captionBox is the room for what stands below a peer.
  private captionBox(p: Peer, i: number): Box {
    const width = 7.2 * this.caption(p).length;
    return { x: within(this.places[i].x, width, this.width), y: this.places[i].y + this.size + 16, width, height: 14 };
  }

  // slots returns where each message waits.
  private slots(frame: Frame, messages: Message[], dots: boolean): Point[] {
    const obstacles = frame.peers.flatMap((p: Peer, i: number): Box[] => [
      { ...this.places[i], width: 1.7 * this.size, height: 1.7 * this.size },
      this.captionBox(p, i),
    ]);
    const travellers = messages.map((m: Message): Traveller => ({
      link: `${m.from} ${m.to}`,
      from: this.places[m.from],
      to: this.places[m.to],
      age: this.at - m.sent,
      width: dots ? 16 : widthOf(m),
      height: dots ? 16 : 20,
    }));
    return arrange(travellers, obstacles, this.width);
  }

  private drawLetters(frame: Frame, forward: boolean, resized: boolean): void {
    const time = still() || resized ? 0 : forward ? Math.min(600, this.store.pace * 0.85) : 160;
    // Where there is no room for words, messages are dots.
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
          g.getBoundingClientRect(); // so that the browser begins here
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
    g.append(s("rect", { x: -width / 2, y: -10, width, height: 20, rx: 10 }), s("text", { dy: "0.35em" }, m.kind));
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

// press calls act for a click, and for a key that presses a button: when it is let go, so
// that it does not press what act brings up as well.
function press(g: SVGGElement, act: () => void): void {
  let down = false;
  const pressed = (): void => {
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

// caption is what stands below a peer. Where messages are drawn, "token" is one of them, so the
// fencing token needs its full name.
function caption(p: Peer, live: boolean): string {
  if (p.condition === "dead") {
    return live ? "no answer" : "dead"; // A real peer may only be cut off.
  }
  if (p.phase === "inside") {
    return p.token ? `${live ? "token" : "fencing token"} ${String(p.token).replace(/^\d{4,}(\d{6})$/, "…$1")}` : "inside"; // A real token is too wide.
  }
  return p.phase === "waiting" ? "waits" : p.clock === undefined ? "" : `clock ${p.clock}`;
}
