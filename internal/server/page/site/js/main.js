import { Catalog } from "./catalog.js";
import { Controls } from "./controls.js";
import { Demo } from "./demo.js";
import { Diagram } from "./diagram.js";
import { get, still } from "./dom.js";
import { httpEngine, wasmEngine } from "./engine.js";
import { Live } from "./live.js";
import { Menu } from "./menu.js";
import { Overview } from "./overview.js";
import { Panel } from "./panel.js";
import { Playground, Recording } from "./source.js";
import { Stage } from "./stage.js";
import { Store } from "./store.js";
const store = new Store();
const menu = new Menu(store);
new Controls(store, menu);
new Stage(store, menu);
new Panel(store, menu);
new Diagram(store);
const overview = new Overview();
const algorithm = get("#algorithm");
const peers = get("#count");
const first = "relay/5/7/";
async function load(path) {
    const response = await fetch(path);
    if (!response.ok) {
        throw new Error(`${path} cannot be loaded: ${response.status} ${response.statusText}`);
    }
    return (await response.json());
}
class Page {
    config;
    catalog;
    engine;
    live;
    written = "";
    timer = 0;
    constructor(config, catalog) {
        this.config = config;
        this.catalog = catalog;
        store.watch(() => {
            algorithm.value = store.source?.algorithm ?? "";
            peers.value = String(store.frame?.peers.length);
            this.remember();
        });
        addEventListener("hashchange", () => {
            if (location.hash.slice(1) !== this.written) {
                void this.open();
            }
        });
        const anew = () => void this.openRun(`${algorithm.value}/${peers.value}/${1 + Math.floor(Math.random() * 999)}/`);
        algorithm.addEventListener("change", anew);
        peers.addEventListener("change", anew);
        get("#new").addEventListener("click", anew);
        get("#share").addEventListener("click", () => void this.share());
    }
    async open() {
        const address = location.hash.slice(1);
        this.written = address;
        const [kind] = address.split("/");
        const isLive = this.config.live === true && ["", "live", "job"].includes(kind);
        document.documentElement.classList.toggle("live", isLive);
        if (isLive) {
            this.live ??= this.watch();
            this.live.open(kind, unescaped(address.slice(kind.length + 1)));
            return;
        }
        document.title = "Conch playground";
        this.live?.close();
        this.live = undefined;
        const [name, place] = address.split("@").map(unescaped);
        const at = place === undefined ? undefined : Number(place) || 0;
        const moment = this.catalog.moments.find((m) => m.id === name);
        const rule = this.catalog.allRules.find((r) => r.id === name);
        try {
            if (rule) {
                const run = await load(`rules/${rule.id}.json`);
                store.show(new Recording(rule.id, run.frames, run.algorithm, run.cost), at ?? 0, "", {
                    text: `This rule is switched off: ${rule.title} ${rule.text}`,
                    more: this.config.engine ? { text: "The same steps with the rule", address: `${run.word}@0` } : undefined,
                });
            }
            else if (moment) {
                await this.openRun(moment.run, at ?? moment.at, { text: moment.text });
            }
            else {
                await this.openRun(name || first, at);
            }
        }
        catch (e) {
            store.tell(e instanceof Error ? e.message : String(e));
        }
        if (!name && !still()) {
            void store.play();
        }
    }
    watch() {
        let lock = "";
        const draw = () => {
            overview.show(live);
            if (live.lock !== lock) {
                lock = live.lock;
                this.write();
            }
            if (demo) {
                demo.refresh();
                store.follow();
            }
        };
        const live = new Live(draw);
        const demo = this.config.steer ? new Demo(live, draw) : undefined;
        document.documentElement.classList.toggle("demo", demo !== undefined);
        store.pause();
        if (demo) {
            store.show(demo, 0);
        }
        return live;
    }
    async openRun(word, at, story) {
        let notice = "";
        this.engine ??= this.config.engine === "http" ? Promise.resolve(httpEngine) : wasmEngine();
        const engine = await this.engine;
        let run;
        try {
            run = await engine.play(word, 0);
        }
        catch (e) {
            if (store.source) {
                throw e;
            }
            run = await engine.play(first, 0);
            notice = `This link cannot be opened: ${e instanceof Error ? e.message : String(e)}.`;
        }
        store.show(new Playground(engine, run), at ?? run.frames.length - 1, run.wrong ?? notice, story);
    }
    remember() {
        clearTimeout(this.timer);
        if (!this.live) {
            this.timer = setTimeout(() => this.write(), 300);
        }
    }
    write() {
        const address = this.live?.address ?? store.source?.address(store.at);
        if (address !== undefined && address !== this.written && location.hash.slice(1) === this.written) {
            this.written = address;
            history.replaceState(null, "", `#${address}`);
        }
    }
    async share() {
        this.write();
        try {
            await navigator.clipboard.writeText(location.href);
            store.tell("The link to this moment is copied.");
        }
        catch {
            store.tell("Copy the address of this page: it leads to this moment.");
        }
    }
}
function unescaped(text) {
    try {
        return decodeURIComponent(text);
    }
    catch {
        return text;
    }
}
async function begin() {
    document.documentElement.classList.toggle("embed", new URLSearchParams(location.search).has("embed"));
    const [config, moments, rules] = await Promise.all([load("config.json"), load("moments.json"), load("rules/index.json")])
        .finally(() => document.documentElement.classList.remove("loading"));
    if (config.engine === "wasm" && "serviceWorker" in navigator) {
        navigator.serviceWorker.register("offline.js").catch(() => undefined);
    }
    await new Page(config, new Catalog(store, moments, rules)).open();
}
begin().catch((e) => store.tell(e instanceof Error ? e.message : String(e)));
