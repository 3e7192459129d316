import type { Engine } from "./engine.js";
import type { Cost, Frame, Run, Shape } from "./types.js";

// Source is where frames come from: a playground, a recording or a running cluster.
export interface Source {
  readonly kind: "playground" | "recording" | "live";
  readonly frames: Frame[];
  readonly cost?: Cost;
  readonly shape?: Shape;
  // algorithm is the one that the peers run, if it is known.
  readonly algorithm?: string;
  // grow adds the frame that follows by itself; false: nothing does.
  grow?(programs: boolean): Promise<boolean>;
  // act takes a step after the frame at. What came after that frame is dropped.
  act?(at: number, step: string): Promise<void>;
  // address is what stands behind # in a link to the frame at. A recording has that of its story.
  address?(at: number): string;
}

// Playground is a run that an engine plays.
export class Playground implements Source {
  readonly kind = "playground";
  frames: Frame[];
  readonly cost: Cost;
  readonly shape?: Shape;
  readonly algorithm: string;
  readonly peers: number;
  readonly seed: number;

  constructor(private readonly engine: Engine, run: Run) {
    this.frames = run.frames;
    this.cost = run.cost;
    this.shape = run.shape;
    this.algorithm = run.algorithm;
    this.peers = run.peers;
    this.seed = run.seed;
  }

  // word writes the run up to a frame.
  word(at: number): string {
    const steps = this.frames.slice(1, at + 1).map((f) => f.step);
    return `${this.algorithm}/${this.peers}/${this.seed}/${steps.join("")}`;
  }

  async act(at: number, step: string): Promise<void> {
    const run = await this.engine.play(this.word(at) + step, at + 1);
    if (run.wrong || run.frames.length === 0) {
      throw new Error(run.wrong ?? "Nothing has happened.");
    }
    this.frames = [...this.frames.slice(0, at + 1), ...run.frames];
  }

  async grow(programs: boolean): Promise<boolean> {
    const last = this.frames.length - 1;
    const next = programs ? this.frames[last].next : this.frames[last].network;
    if (!next) {
      return false;
    }
    await this.act(last, next);
    return true;
  }

  address(at: number): string {
    const end = this.frames.length - 1;
    return this.word(end) + (at < end ? `@${at}` : "");
  }
}

// Recording is a run that can only be watched.
export class Recording implements Source {
  readonly kind = "recording";
  constructor(readonly frames: Frame[], readonly algorithm: string, readonly cost?: Cost, readonly shape?: Shape) {}
}
