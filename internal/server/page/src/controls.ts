import { get } from "./dom.js";
import type { Menu } from "./menu.js";
import type { Store } from "./store.js";

// Controls are the buttons and keys that move through time.
export class Controls {
  private readonly play = get<HTMLButtonElement>("#play");
  private readonly back = get<HTMLButtonElement>("#back");
  private readonly start = get<HTMLButtonElement>("#start");
  private readonly time = get<HTMLInputElement>("#time");
  private readonly place = get("#place");
  private readonly programs = get<HTMLInputElement>("#programs");

  constructor(private readonly store: Store, private readonly menu: Menu) {
    this.play.addEventListener("click", () => this.toggle());
    this.back.addEventListener("click", () => store.go(store.at - 1));
    this.start.addEventListener("click", () => store.go(0));
    get("#step").addEventListener("click", () => this.once());
    this.time.addEventListener("input", () => store.go(this.time.valueAsNumber));
    const speed = get<HTMLSelectElement>("#speed");
    speed.addEventListener("change", () => (store.pace = Number(speed.value)));
    this.programs.addEventListener("change", () => (store.programs = this.programs.checked));
    document.addEventListener("keydown", (e) => this.key(e));
    store.watch(() => this.update());
  }

  private toggle(): void {
    if (this.store.playing) {
      this.store.pause();
    } else {
      void this.store.play();
    }
  }

  private once(): void {
    this.store.pause();
    void this.store.step();
  }

  private update(): void {
    const { at, end, playing, source } = this.store;
    this.play.setAttribute("aria-label", playing ? "Pause" : "Play");
    this.play.classList.toggle("playing", playing);
    this.time.max = String(end);
    this.time.value = String(at);
    this.time.setAttribute("aria-valuetext", `step ${at} of ${end}`);
    this.place.textContent = `${at} / ${end}`;
    this.back.disabled = this.start.disabled = at === 0;
    this.programs.disabled = source?.kind !== "playground";
  }

  // key knows the arrows, the space bar and the letters of the peers.
  private key(e: KeyboardEvent): void {
    const on = e.target as Element;
    if (e.ctrlKey || e.altKey || e.metaKey || on.matches("select, input[type=number], input[type=text], input[type=search]")) {
      return;
    }
    const slider = on.matches("input[type=range]");
    const keys: Record<string, () => void> = {
      ArrowRight: () => this.once(),
      ArrowLeft: () => this.store.go(this.store.at - 1),
      Home: () => this.store.go(0),
      End: () => this.store.go(this.store.end),
      " ": () => this.toggle(),
    };
    let act: (() => void) | undefined = keys[e.key];
    if (slider && e.key !== " " || e.key === " " && on.matches("button, a, input[type=checkbox]")) {
      return;
    }
    if (document.documentElement.classList.contains("live")) {
      return; // A running cluster has no steps, and these keys scroll through its tables.
    }
    const peer = e.key.length === 1 ? e.key.charCodeAt(0) - 97 : -1;
    if (!act && peer >= 0 && peer < (this.store.frame?.peers.length ?? 0)) {
      const step = this.menu.first(peer);
      act = step ? () => void this.store.act(step) : undefined;
    }
    if (act) {
      e.preventDefault();
      act();
    }
  }
}
