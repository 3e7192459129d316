import { Catalog } from "./catalog.js";
import { Controls } from "./controls.js";
import { Demo } from "./demo.js";
import { Diagram } from "./diagram.js";
import { get, still } from "./dom.js";
import { Live } from "./live.js";
import { Menu } from "./menu.js";
import { load, Opener } from "./opener.js";
import { Overview } from "./overview.js";
import { Panel } from "./panel.js";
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
class Page {
    config;
    opener;
    live;
    written = "";
    timer = 0;
    loading;
    constructor(config, opener) {
        this.config = config;
        this.opener = opener;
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
        addEventListener("click", () => this.write(), { capture: true });
        algorithm.addEventListener("change", () => this.newRun());
        peers.addEventListener("change", () => this.newRun());
        get("#new").addEventListener("click", () => this.newRun());
        get("#share").addEventListener("click", () => void this.share());
    }
    async open() {
        const address = location.hash.slice(1);
        this.written = address;
        this.loading = undefined;
        const [kind] = address.split("/");
        if (this.config.live) {
            document.documentElement.classList.add("live");
            this.live ??= this.watch();
            this.live.open(kind, unescaped(address.slice(kind.length + 1)));
            return;
        }
        document.title = "Conch playground";
        const [name, place] = address.split("@").map(unescaped);
        await this.openRun(name, place === undefined ? undefined : Number(place) || 0);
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
    async openRun(name, at) {
        const loading = this.opener.open(name, at);
        this.loading = loading;
        try {
            const opened = await loading;
            if (this.loading === loading) {
                this.loading = undefined;
                store.show(opened.source, opened.at, opened.notice, opened.story);
            }
        }
        catch (e) {
            if (this.loading !== loading) {
                return;
            }
            this.loading = undefined;
            if (name && !store.source) {
                await this.openRun("");
            }
            store.tell(`This link cannot be opened: ${(e instanceof Error ? e.message : String(e)).replace(/\.$/, "")}.`);
        }
    }
    newRun() {
        const word = `${algorithm.value}/${peers.value}/${1 + Math.floor(Math.random() * 999)}/`;
        this.write();
        history.pushState(null, "", `#${word}`);
        void this.open();
    }
    remember() {
        if (!this.live && this.timer === 0) {
            this.timer = setTimeout(() => {
                this.timer = 0;
                this.write();
            }, 400);
        }
    }
    write() {
        if (this.loading) {
            return;
        }
        const address = this.live?.address ?? store.address;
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
    await new Page(config, new Opener(config, new Catalog(store, moments, rules))).open();
}
begin().catch((e) => store.tell(e instanceof Error ? e.message : String(e)));
