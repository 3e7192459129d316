const patience = 4000;
const retry = 1000;
const noAnswer = "The server of this page does not answer. The page keeps trying.";
function failureOf(status) {
    switch (status) {
        case 404:
            return "The address of this page has expired. Open the one that conch ui has printed last.";
        case 401:
        case 403:
            return "The server of this page refuses this browser. Reload the page to see why.";
        default:
            return noAnswer;
    }
}
export class Stream {
    address;
    take;
    lost;
    connection = new AbortController();
    closed = false;
    timer;
    constructor(address, take, lost) {
        this.address = address;
        this.take = take;
        this.lost = lost;
        void this.connect();
    }
    close() {
        this.closed = true;
        clearTimeout(this.timer);
        this.connection.abort();
    }
    async connect() {
        this.connection = new AbortController();
        this.expectMore();
        const response = await fetch(this.address, { signal: this.connection.signal, cache: "no-store" }).catch(() => undefined);
        if (response?.ok && response.body) {
            await this.read(response.body.pipeThrough(new TextDecoderStream()).getReader()).catch(reportError);
        }
        if (this.closed) {
            return;
        }
        this.connection.abort();
        clearTimeout(this.timer);
        this.timer = setTimeout(() => void this.connect(), retry);
        this.lost(failureOf(response?.status));
    }
    async read(reader) {
        let rest = "";
        for (;;) {
            const chunk = await reader.read().catch(() => undefined);
            if (!chunk || chunk.done || this.closed) {
                return;
            }
            this.expectMore();
            const lines = (rest + chunk.value).split("\n");
            rest = lines.pop() ?? "";
            this.take(lines.filter((l) => l.startsWith("data: ")).map((l) => l.slice("data: ".length)));
        }
    }
    expectMore() {
        clearTimeout(this.timer);
        this.timer = setTimeout(() => this.connection.abort(), patience);
    }
}
