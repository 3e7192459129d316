import { Stream } from "./stream.js";
const patience = 6000;
const quiet = 250;
export class Feed {
    take;
    lost;
    address = new URL("api/live", location.href).href;
    tabs;
    stream;
    turn = 0;
    timer;
    constructor(take, lost) {
        this.take = take;
        this.lost = lost;
        this.join();
        document.addEventListener("freeze", () => this.leave());
        document.addEventListener("resume", () => this.join());
        addEventListener("pagehide", () => this.leave());
        addEventListener("pageshow", () => this.join());
    }
    join() {
        if (this.tabs) {
            return;
        }
        this.tabs = new BroadcastChannel(this.address);
        this.tabs.onmessage = ({ data }) => this.hear(data);
        this.takeOver();
    }
    leave() {
        if (this.stream) {
            this.tell({ ends: true });
        }
        this.stop();
        this.tabs?.close();
        this.tabs = undefined;
        this.lost("The page was in the background, and is connecting again.");
    }
    takeOver() {
        this.stop();
        this.turn = Math.max(Date.now(), this.turn + 1) + Math.random();
        this.tell({ begins: true });
        this.stream = new Stream(this.address, (news) => this.tell({ news }), (lost) => this.tell({ lost }));
    }
    stop() {
        clearTimeout(this.timer);
        this.stream?.close();
        this.stream = undefined;
    }
    tell(parts) {
        const message = { ...parts, turn: this.turn };
        this.tabs?.postMessage(message);
        this.deliver(message);
    }
    hear(message) {
        if (message.turn < this.turn) {
            if (message.begins && this.stream) {
                clearTimeout(this.timer);
                this.timer = setTimeout(() => this.takeOver(), quiet);
            }
            return;
        }
        this.stop();
        this.turn = message.turn;
        this.timer = setTimeout(() => this.takeOver(), message.ends ? 0 : patience);
        this.deliver(message);
    }
    deliver({ news = [], lost }) {
        for (const text of news) {
            this.take(JSON.parse(text));
        }
        if (lost) {
            this.lost(lost);
        }
    }
}
