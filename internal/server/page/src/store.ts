import type { Source } from "./source.js";
import type { Frame } from "./types.js";

// Story is what a prepared run is about.
export interface Story {
  name?: string; // in the address, until the run differs from the prepared one
  about: number; // the step that the text speaks of
  card: string; // the ID of its card in the catalog
  text: string;
  more?: { text: string; address: string }; // a link
}

// Store is the state of the page: a source, and a place in its frames. Whoever shows a
// part of it is told of every change.
export class Store {
  source: Source | undefined;
  at = 0;
  playing = false;
  held = false; // a run that plays takes no step, because somebody is choosing one
  programs = true; // they ask for the lock and leave by themselves
  pace = 700; // milliseconds a step
  notice = ""; // what has just to be said
  story?: Story;

  private readonly watchers: ((store: Store) => void)[] = [];
  private last: Promise<void> = Promise.resolve();
  private stops = 0; // how often the run was stopped, which outdates the steps that were under way

  get frame(): Frame | undefined {
    return this.source?.frames[this.at];
  }

  get end(): number {
    return (this.source?.frames.length ?? 1) - 1;
  }

  // address is what stands behind # in a link to what is shown.
  get address(): string | undefined {
    return this.story?.name ? `${this.story.name}@${this.at}` : this.source?.address?.(this.at);
  }

  watch(watcher: (store: Store) => void): void {
    this.watchers.push(watcher);
  }

  changed(): void {
    for (const w of this.watchers) {
      w(this);
    }
  }

  show(source: Source, at: number, notice = "", story?: Story): void {
    this.stop();
    this.source = source;
    this.at = Math.max(0, Math.min(at, source.frames.length - 1));
    this.notice = notice;
    this.story = story;
    this.changed();
  }

  // follow moves to the last frame of a source whose frames come by themselves.
  follow(): void {
    this.at = this.end;
    this.changed();
  }

  // go moves to a frame that there is.
  go(at: number): void {
    this.stop();
    this.move(at);
  }

  private stop(): void {
    this.playing = false;
    this.stops++;
  }

  private move(at: number): void {
    this.at = Math.max(0, Math.min(at, this.end));
    this.notice = "";
    this.changed();
  }

  // step goes on by one frame, and makes it if need be. It is false at the end.
  async step(): Promise<boolean> {
    const source = this.source;
    if (!source) {
      return false;
    }
    if (this.at < this.end) {
      this.move(this.at + 1);
      return true;
    }

    const stops = this.stops;
    let grown = false;
    await this.alone(async () => {
      grown = (await source.grow?.(this.programs)) ?? false;
      if (grown && this.source === source) {
        this.depart(source.frames.length - 2);
      }
      if (stops !== this.stops || this.held) {
        this.changed();
      } else if (grown) {
        this.move(this.at + 1);
      } else if (!this.notice) {
        this.tell(this.whyEnded());
      }
    });
    return grown;
  }

  private whyEnded(): string {
    if (this.source?.kind === "recording") {
      return "The recording ends here.";
    }
    if (!this.frame?.verdict.ok) {
      return "A rule is broken, and the run ends here. Go back to see how it came to that.";
    }
    return `Nothing more happens by itself. ${this.frame.advice ?? ""}`;
  }

  // depart notes that the run differs from the prepared one after a step. The story stays if the
  // run still leads through its step.
  private depart(after: number): void {
    this.story = this.story && after >= this.story.about ? { ...this.story, name: undefined } : undefined;
  }

  // act takes a step of somebody's choice. It calls choose once all earlier steps are taken.
  async act(choose: () => string | undefined): Promise<void> {
    const source = this.source;
    if (!source?.act) {
      return;
    }
    await this.alone(async () => {
      const step = this.source === source ? choose() : undefined;
      if (step === undefined) {
        return;
      }

      await source.act?.(this.at, step);
      if (this.source !== source) {
        return;
      }
      this.depart(this.at);
      if (source.kind !== "live") {
        this.move(this.at + 1);
      }
    });
  }

  // alone lets one thing happen after the other, and says what went wrong.
  private alone(work: () => Promise<void>): Promise<void> {
    this.last = this.last.then(work).catch((e: unknown) => {
      this.stop();
      this.tell(e instanceof Error ? e.message : String(e));
    });
    return this.last;
  }

  tell(notice: string): void {
    this.notice = notice;
    this.changed();
  }

  // play takes steps until it is told to stop, or nothing follows.
  async play(): Promise<void> {
    if (this.playing) {
      return;
    }
    this.playing = true;
    this.changed();

    const stops = this.stops;
    while (stops === this.stops) {
      const begun = performance.now();
      const goesOn = this.held || (await this.step());
      if (!goesOn && stops === this.stops) {
        this.pause();
      }
      await new Promise((resume) => setTimeout(resume, Math.max(0, this.pace - (performance.now() - begun))));
    }
  }

  pause(): void {
    if (this.playing) {
      this.stop();
      this.changed();
    }
  }
}
