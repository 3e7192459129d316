import { noAnswer, Stream } from "./stream.js";
const patience = 6000;
export class Feed {
    take;
    lost;
    worker;
    timer;
    constructor(take, lost) {
        this.take = take;
        this.lost = lost;
        if (typeof SharedWorker === "undefined") {
            this.connectAlone();
            return;
        }
        this.join();
        document.addEventListener("freeze", () => this.leave());
        document.addEventListener("resume", () => this.join());
        addEventListener("pagehide", () => this.leave());
        addEventListener("pageshow", () => this.join());
    }
    join() {
        if (this.worker) {
            return;
        }
        this.worker = new SharedWorker(new URL("relay.js", import.meta.url), { type: "module" });
        this.worker.port.onmessage = ({ data }) => {
            this.expectMore();
            if (data.news) {
                this.take(JSON.parse(data.news));
            }
            else if (data.lost) {
                this.lost(data.lost);
            }
        };
        this.expectMore();
    }
    leave(why = "The page was in the background, and is connecting again.") {
        clearTimeout(this.timer);
        this.worker?.port.postMessage("leave");
        this.worker?.port.close();
        this.worker = undefined;
        this.lost(why);
    }
    expectMore() {
        clearTimeout(this.timer);
        this.timer = setTimeout(() => {
            this.leave(noAnswer);
            this.join();
        }, patience);
    }
    connectAlone() {
        new Stream("api/live", (data) => this.take(JSON.parse(data)), this.lost);
    }
}
