import type { Catalog } from "./catalog.js";
import { type Engine, httpEngine, wasmEngine } from "./engine.js";
import { Playground, Recording, type Source } from "./source.js";
import type { Story } from "./store.js";
import type { Config, Frame, Message, Moment, Peer, Rule, Run } from "./types.js";

const firstRun = "relay/5/7/";
const withRule = "with-"; // before the ID of a rule: the steps of its recording, with the rule switched on

// Opened is what an address of the playground stands for.
export interface Opened {
  source: Source;
  at: number;
  notice?: string;
  story?: Story;
}

// load fetches one of the page's JSON files.
export async function load<T>(path: string): Promise<T> {
  const response = await fetch(path);
  if (!response.ok) {
    throw new Error(`${path} cannot be loaded: ${response.status} ${response.statusText}`);
  }
  return (await response.json()) as T;
}

// Opener finds the run that a name stands for: a prepared moment, a rule, or a run that is written out.
export class Opener {
  private engine?: Promise<Engine>;

  constructor(private readonly config: Config, private readonly catalog: Catalog) {}

  // open returns the run of a name at a step, or at the step that suits it.
  async open(name: string, at?: number): Promise<Opened> {
    const opened = await this.find(name);
    return { ...opened, at: at ?? opened.at };
  }

  private find(name: string): Promise<Opened> {
    const moment = this.catalog.moments.find((m: Moment): boolean => m.id === name);
    if (moment) {
      return this.moment(moment);
    }
    const rule = this.catalog.allRules.find((r: Rule): boolean => [r.id, withRule + r.id].includes(name));
    if (rule) {
      return rule.id === name ? this.switchedOff(rule) : this.switchedOn(rule);
    }
    return this.run(name || firstRun);
  }

  private async moment(m: Moment): Promise<Opened> {
    return { ...(await this.run(m.run)), at: m.at, story: { name: m.id, card: m.id, about: m.at, text: `At step ${m.at}: ${m.text} Press Play to go on.` } };
  }

  private async switchedOff(rule: Rule): Promise<Opened> {
    const run = await load<Run>(`rules/${rule.id}.json`);
    const text = `This rule is switched off: ${rule.title} ${rule.text} Press Play to see what goes wrong.`;
    const more = this.config.engine ? { text: "The same steps with the rule", address: withRule + rule.id } : undefined;
    return { source: new Recording(run.frames, run.algorithm, run.cost, run.shape), at: 0, story: { name: rule.id, card: rule.id, about: 0, text, more } };
  }

  // switchedOn plays the steps of a recording with the real algorithm, up to the first one that has
  // another outcome. The later steps belong to the failure, and may not be possible at all.
  private async switchedOn(rule: Rule): Promise<Opened> {
    const [recorded, engine] = await Promise.all([load<Run>(`rules/${rule.id}.json`), this.start()]);
    const run = await engine.play(recorded.word, 0);
    const at = run.frames.findIndex((f: Frame, k: number): boolean => outcome(f) !== outcome(recorded.frames[k]));
    if (at < 0) {
      throw new Error(`The recording ${rule.id} does not fit this version of the algorithm.`);
    }

    const story = {
      name: withRule + rule.id,
      card: rule.id,
      about: at,
      text: `The rule is on: ${rule.title} It prevents the failure at step ${at}. Without it, ${deeds(recorded.frames[at])}.`,
      more: { text: "This step without the rule", address: `${rule.id}@${at}` },
    };
    return { source: new Playground(engine, { ...run, frames: run.frames.slice(0, at + 1) }), at, story };
  }

  private async run(word: string): Promise<Opened> {
    const engine = await this.start();
    const run = await engine.play(word, 0);
    return { source: new Playground(engine, run), at: run.frames.length - 1, notice: run.wrong };
  }

  // start returns the engine. After a failed download, the next call tries again.
  private async start(): Promise<Engine> {
    this.engine ??= this.config.engine === "http" ? Promise.resolve(httpEngine) : wasmEngine();
    try {
      return await this.engine;
    } catch (e) {
      this.engine = undefined;
      throw e;
    }
  }
}

// outcome is what the picture shows of a frame, without any wording.
function outcome(f: Frame): string {
  return JSON.stringify([f.peers.map((p: Peer): string => p.phase), f.messages.map((m: Message): string => `${m.from} ${m.to} ${m.kind}`)]);
}

// deeds says what the peer did in a step. It leaves out the reasons.
function deeds(f: Frame): string {
  const done = (f.then ?? []).map((line: string): string => line.split(":")[0]);
  return `${f.peers[f.actor].name} ${done.join(", and ") || "sends nothing"}`;
}
