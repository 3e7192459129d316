import type { News } from "./cluster.js";
import type { Relayed } from "./relay.js";
import { noAnswer, Stream } from "./stream.js";

const patience = 6000; // milliseconds without a word from the worker, which sends one each second

// Feed brings the cluster's news to a tab. A browser has only six connections to a server, so all tabs
// share the stream of one worker. If there is no such worker, the tab has a stream of its own.
export class Feed {
  private worker?: SharedWorker;
  private timer?: number; // gives up on the worker

  // Lost is called with a sentence whenever the earlier news may have become old.
  constructor(private readonly take: (n: News) => void, private readonly lost: (why: string) => void) {
    if (typeof SharedWorker === "undefined") {
      this.connectAlone();
      return;
    }

    this.join();
    // News would pile up for a tab that the browser has put to sleep.
    document.addEventListener("freeze", (): void => this.leave());
    document.addEventListener("resume", (): void => this.join());
    addEventListener("pagehide", (): void => this.leave());
    addEventListener("pageshow", (): void => this.join());
  }

  private join(): void {
    if (this.worker) {
      return;
    }

    this.worker = new SharedWorker(new URL("relay.js", import.meta.url), { type: "module" });
    this.worker.port.onmessage = ({ data }: MessageEvent<Relayed>): void => {
      this.expectMore();
      if (data.news) {
        this.take(JSON.parse(data.news) as News);
      } else if (data.lost) {
        this.lost(data.lost);
      }
    };
    this.expectMore();
  }

  private leave(why: string = "The page was in the background, and is connecting again."): void {
    clearTimeout(this.timer);
    this.worker?.port.postMessage("leave");
    this.worker?.port.close();
    this.worker = undefined;
    this.lost(why);
  }

  private expectMore(): void {
    clearTimeout(this.timer);
    this.timer = setTimeout((): void => {
      this.leave(noAnswer);
      this.join();
    }, patience);
  }

  private connectAlone(): void {
    new Stream("api/live", (data: string): void => this.take(JSON.parse(data) as News), this.lost);
  }
}
