export class Playground {
    engine;
    kind = "playground";
    frames;
    cost;
    shape;
    algorithm;
    peers;
    seed;
    constructor(engine, run) {
        this.engine = engine;
        this.frames = run.frames;
        this.cost = run.cost;
        this.shape = run.shape;
        this.algorithm = run.algorithm;
        this.peers = run.peers;
        this.seed = run.seed;
    }
    word(at) {
        const steps = this.frames.slice(1, at + 1).map((f) => f.step);
        return `${this.algorithm}/${this.peers}/${this.seed}/${steps.join("")}`;
    }
    async act(at, step) {
        const run = await this.engine.play(this.word(at) + step, at + 1);
        if (run.wrong || run.frames.length === 0) {
            throw new Error(run.wrong ?? "Nothing has happened.");
        }
        this.frames = [...this.frames.slice(0, at + 1), ...run.frames];
    }
    async grow(programs) {
        const last = this.frames.length - 1;
        const next = programs ? this.frames[last].next : this.frames[last].network;
        if (!next) {
            return false;
        }
        await this.act(last, next);
        return true;
    }
    address(at) {
        const end = this.frames.length - 1;
        return this.word(end) + (at < end ? `@${at}` : "");
    }
}
export class Recording {
    frames;
    algorithm;
    cost;
    shape;
    kind = "recording";
    constructor(frames, algorithm, cost, shape) {
        this.frames = frames;
        this.algorithm = algorithm;
        this.cost = cost;
        this.shape = shape;
    }
}
