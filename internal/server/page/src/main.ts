import { Catalog } from "./catalog.js";
import { Controls } from "./controls.js";
import { Demo } from "./demo.js";
import { Diagram } from "./diagram.js";
import { get, still } from "./dom.js";
import { type Engine, httpEngine, wasmEngine } from "./engine.js";
import { Live } from "./live.js";
import { Menu } from "./menu.js";
import { Overview } from "./overview.js";
import { Panel } from "./panel.js";
import { Playground, Recording } from "./source.js";
import { Stage } from "./stage.js";
import { Store, type Story } from "./store.js";
import type { Config, Moment, Rule, Run } from "./types.js";

const store = new Store();
const menu = new Menu(store);
new Controls(store, menu);
new Stage(store, menu);
new Panel(store, menu);
new Diagram(store);
const overview = new Overview();

const algorithm = get<HTMLSelectElement>("#algorithm");
const peers = get<HTMLSelectElement>("#count");
const first = "relay/5/7/";

async function load<T>(path: string): Promise<T> {
  const response = await fetch(path);
  if (!response.ok) {
    throw new Error(`${path} cannot be loaded: ${response.status} ${response.statusText}`);
  }
  return (await response.json()) as T;
}

class Page {
  private engine?: Promise<Engine>;
  private live?: Live;
  private written = ""; // the address that the page has opened or written last
  private timer = 0;

  constructor(private readonly config: Config, private readonly catalog: Catalog) {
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
    const anew = (): void => void this.openRun(`${algorithm.value}/${peers.value}/${1 + Math.floor(Math.random() * 999)}/`);
    algorithm.addEventListener("change", anew);
    peers.addEventListener("change", anew);
    get("#new").addEventListener("click", anew);
    get("#share").addEventListener("click", () => void this.share());
  }

  // open shows what the address names.
  async open(): Promise<void> {
    const address = location.hash.slice(1);
    this.written = address;
    const [kind] = address.split("/");
    const isLive = this.config.live === true && ["", "live", "job"].includes(kind);
    document.documentElement.classList.toggle("live", isLive);
    if (isLive) {
      this.live ??= this.watch();
      this.live.open(kind, unescaped(address.slice(kind.length + 1))); // An @ in it is part of the name.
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
        const run = await load<Run>(`rules/${rule.id}.json`);
        store.show(new Recording(rule.id, run.frames, run.algorithm, run.cost), at ?? 0, "", {
          text: `This rule is switched off: ${rule.title} ${rule.text}`,
          more: this.config.engine ? { text: "The same steps with the rule", address: `${run.word}@0` } : undefined,
        });
      } else if (moment) {
        await this.openRun(moment.run, at ?? moment.at, { text: moment.text });
      } else {
        await this.openRun(name || first, at);
      }
    } catch (e) {
      store.tell(e instanceof Error ? e.message : String(e));
    }
    if (!name && !still()) {
      void store.play();
    }
  }

  // watch shows the running cluster.
  private watch(): Live {
    let lock = "";
    const draw = (): void => {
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

  private async openRun(word: string, at?: number, story?: Story): Promise<void> {
    let notice = "";
    this.engine ??= this.config.engine === "http" ? Promise.resolve(httpEngine) : wasmEngine();
    const engine = await this.engine;
    let run: Run;
    try {
      run = await engine.play(word, 0);
    } catch (e) {
      if (store.source) {
        throw e;
      }
      run = await engine.play(first, 0); // rather than nothing
      notice = `This link cannot be opened: ${e instanceof Error ? e.message : String(e)}.`;
    }
    store.show(new Playground(engine, run), at ?? run.frames.length - 1, run.wrong ?? notice, story);
  }

  // remember writes the moment into the address, but not at every step: browsers limit that.
  private remember(): void {
    clearTimeout(this.timer);
    if (!this.live) {
      this.timer = setTimeout(() => this.write(), 300);
    }
  }

  // write leaves alone an address that the user has just entered, and that is not opened yet.
  private write(): void {
    const address = this.live?.address ?? store.source?.address(store.at);
    if (address !== undefined && address !== this.written && location.hash.slice(1) === this.written) {
      this.written = address;
      history.replaceState(null, "", `#${address}`);
    }
  }

  private async share(): Promise<void> {
    this.write();
    try {
      await navigator.clipboard.writeText(location.href);
      store.tell("The link to this moment is copied.");
    } catch {
      store.tell("Copy the address of this page: it leads to this moment.");
    }
  }
}

function unescaped(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

async function begin(): Promise<void> {
  document.documentElement.classList.toggle("embed", new URLSearchParams(location.search).has("embed"));
  const [config, moments, rules] = await Promise.all([load<Config>("config.json"), load<Moment[]>("moments.json"), load<Rule[]>("rules/index.json")])
    .finally((): void => document.documentElement.classList.remove("loading"));
  if (config.engine === "wasm" && "serviceWorker" in navigator) {
    navigator.serviceWorker.register("offline.js").catch(() => undefined); // without it, the page needs its network
  }
  await new Page(config, new Catalog(store, moments, rules)).open();
}

begin().catch((e: unknown) => store.tell(e instanceof Error ? e.message : String(e)));
