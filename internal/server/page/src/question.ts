const patience = 15_000; // milliseconds; the server gives up on a peer sooner
const quietRest = 30_000; // further milliseconds before the next request, if the subject has not changed

// Question asks the server about one job or lock, again and again. Its requests are short, because a
// browser has only six connections to a server for all its tabs.
export class Question<T> {
  value?: T; // the latest answer
  error = ""; // why there is no newer one

  private name = "";
  private state?: string; // of the subject, at the latest request
  private due = 0; // when to ask next
  private asking?: AbortController;

  // The question goes to a path below api/, with at least rest milliseconds between two requests.
  constructor(private readonly path: string, private readonly rest: number, private readonly changed: () => void) {}

  // current is the latest answer, unless a request has failed since.
  get current(): T | undefined {
    return this.error ? undefined : this.value;
  }

  // keepAsking sends a request if one is due. An empty name ends the question. Without a source, the answer stays.
  // For an expensive question, pass the state of its subject: requests are rare while that stays the same.
  keepAsking(name: string, source?: number, state?: string): void {
    if (name !== this.name) {
      this.asking?.abort();
      [this.name, this.value, this.error, this.due, this.asking, this.state] = [name, undefined, "", 0, undefined, undefined];
    }

    const isWanted = name !== "" && (!document.hidden || this.due === 0);
    const isQuiet = state !== undefined && state === this.state && !this.error;
    const isDue = performance.now() >= this.due + (isQuiet ? quietRest : 0);
    if (isWanted && source !== undefined && !this.asking && isDue) {
      this.state = state;
      void this.ask(source);
    }
  }

  private async ask(source: number): Promise<void> {
    const [asking, began] = [new AbortController(), performance.now()];
    this.asking = asking;
    const timer = setTimeout((): void => asking.abort(), patience);
    const answer = await load<T>(`api/${this.path}?source=${source}&name=${encodeURIComponent(this.name)}`, asking.signal);
    clearTimeout(timer);
    if (this.asking !== asking) { // The name has changed meanwhile.
      return;
    }

    const took = performance.now() - began;
    this.due = performance.now() + Math.max(this.rest, answer.error ? 0 : 5 * took);
    this.asking = undefined;
    this.value = answer.value ?? this.value;
    this.error = answer.error ?? "";
    this.changed();
  }
}

interface Answer<T> {
  value?: T;
  error?: string;
}

async function load<T>(address: string, signal: AbortSignal): Promise<Answer<T>> {
  try {
    const response = await fetch(address, { signal, cache: "no-store" });
    return response.ok ? ((await response.json()) as Answer<T>) : { error: `the server of this page answers with status ${response.status}` };
  } catch {
    return { error: "the server of this page does not answer" };
  }
}
