// What the engine (internal/lab/play) says about a run, and what the page makes of a
// running cluster: both are lists of frames.

export interface Frame {
  step: string;
  what: string;
  then?: string[];
  actor: number;
  got?: number;
  peers: Peer[];
  messages: Message[];
  change?: Change;
  links?: Link[];
  resource?: Resource;
  verdict: Verdict;
  entries: number;
  counted: number;
  upkeep: number;
  can?: string;
  next?: string;
  network?: string;
  advice?: string;
}

export interface Peer {
  name: string;
  clock?: number;
  life?: number;
  condition: "running" | "paused" | "dead";
  phase: "idle" | "waiting" | "inside";
  why: string;
  rests?: string;
  token?: number;
  lease?: number;
}

export interface Message {
  id: number;
  from: number;
  to: number;
  kind: string;
  says?: string;
  why: string;
  time: number;
  sent: number;
  upkeep?: boolean;
  late?: boolean;
}

// Change is how the messages of a frame differ from those of the frame before. The engine
// sends it in place of a long list.
export interface Change {
  gone?: number[];
  sent?: Message[];
  late?: Link[];
}

export interface Link {
  from: number;
  to: number;
  cut?: boolean;
  noticed?: boolean;
}

export interface Resource {
  token?: number;
  writer: number;
  ok?: boolean;
}

export interface Verdict {
  ok: boolean;
  text: string;
}

export interface Cost {
  light: string;
  lightMean: number;
  heavy: string;
  heavyMean: number;
}

// Shape has the links that an algorithm uses, if that is not all of them.
export interface Shape {
  ring?: boolean;
  parents?: number[];
}

export interface Run {
  algorithm: string;
  peers: number;
  seed: number;
  word: string;
  from: number;
  frames: Frame[];
  cost: Cost;
  shape?: Shape;
  wrong?: string;
}

// Moment is a prepared run, and the place in it that a link leads to.
export interface Moment {
  id: string;
  title: string;
  text: string;
  run: string;
  at: number;
}

// Rule is a rule that was switched off, and the recording of what came of it.
export interface Rule {
  id: string;
  algorithm: string;
  title: string;
  text: string;
}

// Config says what this copy of the page can do.
export interface Config {
  engine: "" | "http" | "wasm";
  live?: boolean;
  steer?: boolean;
}
