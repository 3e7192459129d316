const patience = 15_000;
const quietRest = 30_000;
export class Question {
    path;
    rest;
    changed;
    value;
    error = "";
    name = "";
    state;
    due = 0;
    asking;
    constructor(path, rest, changed) {
        this.path = path;
        this.rest = rest;
        this.changed = changed;
    }
    get current() {
        return this.error ? undefined : this.value;
    }
    keepAsking(name, source, state) {
        if (name !== this.name) {
            this.asking?.abort();
            [this.name, this.value, this.error, this.due, this.asking, this.state] = [name, undefined, "", 0, undefined, undefined];
        }
        const isWanted = name !== "" && (!document.hidden || this.due === 0);
        const isQuiet = state !== undefined && state === this.state && !this.error;
        const isDue = performance.now() >= this.due + (isQuiet ? quietRest : 0);
        if (isWanted && source !== undefined && !this.asking && isDue) {
            this.state = state;
            void this.ask(source);
        }
    }
    async ask(source) {
        const [asking, began] = [new AbortController(), performance.now()];
        this.asking = asking;
        const timer = setTimeout(() => asking.abort(), patience);
        const answer = await load(`api/${this.path}?source=${source}&name=${encodeURIComponent(this.name)}`, asking.signal);
        clearTimeout(timer);
        if (this.asking !== asking) {
            return;
        }
        const took = performance.now() - began;
        this.due = performance.now() + Math.max(this.rest, answer.error ? 0 : 5 * took);
        this.asking = undefined;
        this.value = answer.value ?? this.value;
        this.error = answer.error ?? "";
        this.changed();
    }
}
async function load(address, signal) {
    try {
        const response = await fetch(address, { signal, cache: "no-store" });
        return response.ok ? (await response.json()) : { error: `the server of this page answers with status ${response.status}` };
    }
    catch {
        return { error: "the server of this page does not answer" };
    }
}
