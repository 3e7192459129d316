// This is the shared worker that passes one stream of news on to all tabs.

import { Stream } from "./stream.js";

// Relayed is a message to a tab. An empty one only says that the worker runs.
export interface Relayed {
  news?: string; // as JSON
  lost?: string; // why the stream has ended
}

const tabs = new Set<MessagePort>();
let stream: Stream | undefined;

function tell(message: Relayed): void {
  for (const tab of tabs) {
    tab.postMessage(message);
  }
}

addEventListener("connect", (e: Event): void => {
  const [tab] = (e as MessageEvent).ports;
  tabs.add(tab);
  tab.onmessage = (): void => { // The tab leaves.
    tabs.delete(tab);
    if (tabs.size === 0) {
      stream?.close();
    }
  };

  // A new stream begins with all that the new tab has to know.
  stream?.close();
  stream = new Stream("../api/live", (news: string): void => tell({ news }), (lost: string): void => tell({ lost }));
});

setInterval((): void => tell({}), 1000);
