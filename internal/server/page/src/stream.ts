const patience = 4000; // milliseconds without a byte after which a connection is dead. The server sends a beat each second.
const retry = 1000; // milliseconds before the next connection

const noAnswer = "The server of this page does not answer. The page keeps trying.";

// failureOf returns a sentence about a connection that has ended with a status, or without one.
function failureOf(status?: number): string {
  switch (status) {
    case 404: // Each start of conch ui makes a new secret.
      return "The address of this page has expired. Open the one that conch ui has printed last.";
    case 401:
    case 403:
      return "The server of this page refuses this browser. Reload the page to see why.";
    default:
      return noAnswer;
  }
}

// Stream reads server-sent events, and connects again if the connection breaks or falls silent.
// EventSource cannot do that: it does not show whether a long event is still arriving on a slow link.
export class Stream {
  private connection = new AbortController();
  private closed = false;
  private timer?: number; // gives up the connection, or begins the next one

  // Take is called whenever bytes arrive, with the data of the events that they complete. Lost is called with
  // a sentence after each connection that has failed.
  constructor(private readonly address: string, private readonly take: (events: string[]) => void, private readonly lost: (why: string) => void) {
    void this.connect();
  }

  close(): void {
    this.closed = true;
    clearTimeout(this.timer);
    this.connection.abort();
  }

  private async connect(): Promise<void> {
    this.connection = new AbortController();
    this.expectMore();
    const response = await fetch(this.address, { signal: this.connection.signal, cache: "no-store" }).catch((): undefined => undefined);
    if (response?.ok && response.body) {
      await this.read(response.body.pipeThrough(new TextDecoderStream()).getReader()).catch(reportError);
    }
    if (this.closed) {
      return;
    }

    this.connection.abort();
    clearTimeout(this.timer);
    this.timer = setTimeout((): void => void this.connect(), retry);
    this.lost(failureOf(response?.status));
  }

  // read passes on events until the connection ends.
  private async read(reader: ReadableStreamDefaultReader<string>): Promise<void> {
    let rest = "";
    for (;;) {
      const chunk = await reader.read().catch((): undefined => undefined);
      if (!chunk || chunk.done || this.closed) {
        return;
      }
      this.expectMore();

      const lines = (rest + chunk.value).split("\n");
      rest = lines.pop() ?? "";
      this.take(lines.filter((l: string): boolean => l.startsWith("data: ")).map((l: string): string => l.slice("data: ".length)));
    }
  }

  private expectMore(): void {
    clearTimeout(this.timer);
    this.timer = setTimeout((): void => this.connection.abort(), patience);
  }
}
