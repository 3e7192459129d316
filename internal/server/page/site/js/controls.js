import { get } from "./dom.js";
export class Controls {
    store;
    menu;
    play = get("#play");
    back = get("#back");
    start = get("#start");
    time = get("#time");
    place = get("#place");
    programs = get("#programs");
    clicked = false;
    constructor(store, menu) {
        this.store = store;
        this.menu = menu;
        this.play.addEventListener("click", () => this.toggle());
        this.back.addEventListener("click", () => store.go(store.at - 1));
        this.start.addEventListener("click", () => store.go(0));
        get("#step").addEventListener("click", () => this.once());
        this.time.addEventListener("input", () => store.go(this.time.valueAsNumber));
        const speed = get("#speed");
        speed.addEventListener("change", () => (store.pace = Number(speed.value)));
        this.programs.addEventListener("change", () => (store.programs = this.programs.checked));
        document.addEventListener("pointerdown", () => (this.clicked = true));
        document.addEventListener("keydown", (e) => this.key(e), { capture: true });
        get("#new").addEventListener("click", () => this.play.focus({ preventScroll: true }));
        store.watch(() => this.update());
    }
    toggle() {
        if (this.store.playing) {
            this.store.pause();
        }
        else {
            void this.store.play();
        }
    }
    once() {
        this.store.pause();
        void this.store.step();
    }
    update() {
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
    key(e) {
        if (e.key === "Tab" || e.key === "Enter") {
            this.clicked = false;
        }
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
    isForControl(e) {
        const on = e.target;
        if (on.closest("#menu")) {
            return true;
        }
        return e.key === " " && !this.clicked && on.matches("button, select, input[type=checkbox], [role=button]");
    }
    action(key) {
        const peer = key.length === 1 ? key.charCodeAt(0) - 97 : -1;
        if (peer >= 0 && peer < (this.store.frame?.peers.length ?? 0)) {
            return () => void this.store.act(() => this.menu.first(peer));
        }
        const keys = {
            ArrowRight: () => this.once(),
            ArrowLeft: () => this.store.go(this.store.at - 1),
            Home: () => this.store.go(0),
            End: () => this.store.go(this.store.end),
            " ": () => this.toggle(),
        };
        return keys[key];
    }
}
