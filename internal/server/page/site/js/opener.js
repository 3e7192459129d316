import { httpEngine, wasmEngine } from "./engine.js";
import { Playground, Recording } from "./source.js";
const firstRun = "relay/5/7/";
const withRule = "with-";
export async function load(path) {
    const response = await fetch(path);
    if (!response.ok) {
        throw new Error(`${path} cannot be loaded: ${response.status} ${response.statusText}`);
    }
    return (await response.json());
}
export class Opener {
    config;
    catalog;
    engine;
    constructor(config, catalog) {
        this.config = config;
        this.catalog = catalog;
    }
    async open(name, at) {
        const opened = await this.find(name);
        return { ...opened, at: at ?? opened.at };
    }
    find(name) {
        const moment = this.catalog.moments.find((m) => m.id === name);
        if (moment) {
            return this.moment(moment);
        }
        const rule = this.catalog.allRules.find((r) => [r.id, withRule + r.id].includes(name));
        if (rule) {
            return rule.id === name ? this.switchedOff(rule) : this.switchedOn(rule);
        }
        return this.run(name || firstRun);
    }
    async moment(m) {
        return { ...(await this.run(m.run)), at: m.at, story: { name: m.id, card: m.id, about: m.at, text: `At step ${m.at}: ${m.text} Press Play to go on.` } };
    }
    async switchedOff(rule) {
        const run = await load(`rules/${rule.id}.json`);
        const text = `This rule is switched off: ${rule.title} ${rule.text} Press Play to see what goes wrong.`;
        const more = this.config.engine ? { text: "The same steps with the rule", address: withRule + rule.id } : undefined;
        return { source: new Recording(run.frames, run.algorithm, run.cost, run.shape), at: 0, story: { name: rule.id, card: rule.id, about: 0, text, more } };
    }
    async switchedOn(rule) {
        const [recorded, engine] = await Promise.all([load(`rules/${rule.id}.json`), this.start()]);
        const run = await engine.play(recorded.word, 0);
        const at = run.frames.findIndex((f, k) => outcome(f) !== outcome(recorded.frames[k]));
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
    async run(word) {
        const engine = await this.start();
        const run = await engine.play(word, 0);
        return { source: new Playground(engine, run), at: run.frames.length - 1, notice: run.wrong };
    }
    async start() {
        this.engine ??= this.config.engine === "http" ? Promise.resolve(httpEngine) : wasmEngine();
        try {
            return await this.engine;
        }
        catch (e) {
            this.engine = undefined;
            throw e;
        }
    }
}
function outcome(f) {
    return JSON.stringify([f.peers.map((p) => p.phase), f.messages.map((m) => `${m.from} ${m.to} ${m.kind}`)]);
}
function deeds(f) {
    const done = (f.then ?? []).map((line) => line.split(":")[0]);
    return `${f.peers[f.actor].name} ${done.join(", and ") || "sends nothing"}`;
}
