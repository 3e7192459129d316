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
        document.addEventListener("keydown", (e) => this.key(e));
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
        const on = e.target;
        if (e.ctrlKey || e.altKey || e.metaKey || on.matches("select, input[type=number], input[type=text], input[type=search]")) {
            return;
        }
        const slider = on.matches("input[type=range]");
        const keys = {
            ArrowRight: () => this.once(),
            ArrowLeft: () => this.store.go(this.store.at - 1),
            Home: () => this.store.go(0),
            End: () => this.store.go(this.store.end),
            " ": () => this.toggle(),
        };
        let act = keys[e.key];
        if (slider && e.key !== " " || e.key === " " && on.matches("button, a, input[type=checkbox]")) {
            return;
        }
        if (document.documentElement.classList.contains("live")) {
            return;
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
