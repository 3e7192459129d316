import type { News } from "./cluster.js";
import { Stream } from "./stream.js";

const patience = 6000; // milliseconds without a message from the tab that has the stream. The server sends a beat each second.
const quiet = 250; // milliseconds without another tab beginning a stream

// Message goes from the tab that has a stream to all others.
interface Message {
  turn: number; // of that stream; the highest wins
  begins?: boolean;
  ends?: boolean;
  news?: string[]; // as JSON
  lost?: string; // why the connection has ended
}

// Feed brings the cluster's news to a tab. A browser has only six connections to a server, so one tab reads
// the stream for all. That is the newest tab, because a new stream begins with all that a tab has to know.
//
// A shared worker cannot do this job: Chromium does not apply the user's exception for a certificate to it.
export class Feed {
  private readonly address = new URL("api/live", location.href).href;
  private tabs?: BroadcastChannel;
  private stream?: Stream; // only while this tab reads for all
  private turn = 0; // the highest that is known
  private timer?: number; // for the next takeOver

  // Lost is called with a sentence whenever the earlier news may have become old.
  constructor(private readonly take: (n: News) => void, private readonly lost: (why: string) => void) {
    this.join();
    // A tab that the browser has put to sleep passes nothing on, and news would pile up for it.
    document.addEventListener("freeze", (): void => this.leave());
    document.addEventListener("resume", (): void => this.join());
    addEventListener("pagehide", (): void => this.leave());
    addEventListener("pageshow", (): void => this.join());
  }

  private join(): void {
    if (this.tabs) {
      return;
    }

    this.tabs = new BroadcastChannel(this.address);
    this.tabs.onmessage = ({ data }: MessageEvent<Message>): void => this.hear(data);
    this.takeOver();
  }

  private leave(): void {
    if (this.stream) {
      this.tell({ ends: true });
    }
    this.stop();
    this.tabs?.close();
    this.tabs = undefined;
    this.lost("The page was in the background, and is connecting again.");
  }

  // takeOver begins a new stream for all tabs. The fraction of its turn decides between tabs that do so at once.
  private takeOver(): void {
    this.stop();
    this.turn = Math.max(Date.now(), this.turn + 1) + Math.random();
    this.tell({ begins: true });
    this.stream = new Stream(this.address, (news: string[]): void => this.tell({ news }), (lost: string): void => this.tell({ lost }));
  }

  private stop(): void {
    clearTimeout(this.timer);
    this.stream?.close();
    this.stream = undefined;
  }

  private tell(parts: Omit<Message, "turn">): void {
    const message = { ...parts, turn: this.turn };
    this.tabs?.postMessage(message);
    this.deliver(message);
  }

  private hear(message: Message): void {
    if (message.turn < this.turn) {
      // That tab has missed the beginning of this stream, so this one begins again. It waits for quiet first:
      // tabs that answered each such message at once would keep taking the stream from each other.
      if (message.begins && this.stream) {
        clearTimeout(this.timer);
        this.timer = setTimeout((): void => this.takeOver(), quiet);
      }
      return;
    }

    this.stop();
    this.turn = message.turn;
    this.timer = setTimeout((): void => this.takeOver(), message.ends ? 0 : patience);
    this.deliver(message);
  }

  private deliver({ news = [], lost }: Message): void {
    for (const text of news) {
      this.take(JSON.parse(text) as News);
    }
    if (lost) {
      this.lost(lost);
    }
  }
}
