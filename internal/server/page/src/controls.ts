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
  private clicked = false; // the focus is where the pointer has left it, not where the keyboard has put it

  constructor(private readonly store: Store, private readonly menu: Menu) {
    this.play.addEventListener("click", () => this.toggle());
    this.back.addEventListener("click", () => store.go(store.at - 1));
    this.start.addEventListener("click", () => store.go(0));
    get("#step").addEventListener("click", () => this.once());
    this.time.addEventListener("input", () => store.go(this.time.valueAsNumber));
    const speed = get<HTMLSelectElement>("#speed");
    speed.addEventListener("change", () => (store.pace = Number(speed.value)));
    this.programs.addEventListener("change", () => (store.programs = this.programs.checked));
    document.addEventListener("pointerdown", () => (this.clicked = true));
    document.addEventListener("keydown", (e) => this.key(e), { capture: true });
    // The next space should play the new run, and not replace it.
    get("#new").addEventListener("click", () => this.play.focus({ preventScroll: true }));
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
    if (e.key === "Tab" || e.key === "Enter") {
      this.clicked = false;
    }
    // A running cluster has no steps, and these keys scroll through its tables.
    const isLive = document.documentElement.classList.contains("live");
    if (isLive || e.ctrlKey || e.altKey || e.metaKey || this.isForControl(e)) {
      return;
    }

    const act = this.action(e.key);
    if (act) {
      e.preventDefault();
      e.stopPropagation();
      act();
    }
  }

  // isForControl reports whether a key belongs to the control that has the focus. Somebody who has
  // reached a control with the keyboard needs the space bar to use it.
  private isForControl(e: KeyboardEvent): boolean {
    const on = e.target as Element;
    if (on.closest("#menu")) {
      return true;
    }
    return e.key === " " && !this.clicked && on.matches("button, select, input[type=checkbox], [role=button]");
  }

  private action(key: string): (() => void) | undefined {
    const peer = key.length === 1 ? key.charCodeAt(0) - 97 : -1;
    if (peer >= 0 && peer < (this.store.frame?.peers.length ?? 0)) {
      return (): void => void this.store.act((): string | undefined => this.menu.first(peer));
    }
    const keys: Record<string, () => void> = {
      ArrowRight: () => this.once(),
      ArrowLeft: () => this.store.go(this.store.at - 1),
      Home: () => this.store.go(0),
      End: () => this.store.go(this.store.end),
      " ": () => this.toggle(),
    };
    return keys[key];
  }
}
