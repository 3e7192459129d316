import type { Change, Message, Run } from "./types.js";

// Engine plays runs. It returns the frames from a number on.
export interface Engine {
  play(word: string, from: number): Promise<Run>;
}

function read(answer: string): Run {
  const run = JSON.parse(answer) as Run & { error?: string };
  if (run.error) {
    throw new Error(run.error);
  }
  run.frames.forEach((frame, k) => {
    if (frame.change) {
      frame.messages = changed(run.frames[k - 1].messages, frame.change);
    }
  });
  return run;
}

// changed returns the messages of the next frame. Frames share the messages that stay the same.
function changed(before: Message[], change: Change): Message[] {
  const gone = new Set(change.gone);
  return [...before.filter((m) => !gone.has(m.id)), ...(change.sent ?? [])].map((m) => {
    const late = change.late?.some((l) => l.from === m.from && l.to === m.to) ?? false;
    return late === (m.late ?? false) ? m : { ...m, late };
  });
}

// httpEngine is in the process that serves the page.
export const httpEngine: Engine = {
  async play(word, from) {
    let response: Response;
    try {
      response = await fetch("api/play", {
        method: "POST",
        headers: { "Content-Type": "application/json" },
        body: JSON.stringify({ word, from }),
      });
    } catch {
      throw new Error("conch play does not answer any more. Start it again, and open the address that it prints.");
    }
    const text = await response.text();
    if (!response.ok) {
      throw new Error(text.trim());
    }
    return read(text);
  },
};

interface GoRuntime {
  importObject: WebAssembly.Imports;
  run(instance: WebAssembly.Instance): Promise<void>;
}

declare global {
  var Go: new () => GoRuntime;
  var conchPlay: (word: string, from: number) => string;
}

// wasmEngine is the same engine in the browser.
export async function wasmEngine(): Promise<Engine> {
  if (typeof WebAssembly !== "object") {
    throw new Error("This browser has no WebAssembly, so it can only show the recorded runs.");
  }
  const [bytes] = await Promise.all([engineBytes(), script("wasm_exec.js")]);
  const go = new Go();
  const { instance } = await WebAssembly.instantiate(bytes, go.importObject);
  void go.run(instance);
  return { play: async (word, from) => read(conchPlay(word, from)) };
}

// engineBytes unpacks the engine, unless the web server has told the browser to do so.
async function engineBytes(): Promise<ArrayBuffer> {
  const response = await fetch("engine.wasm.gz");
  if (!response.ok) {
    throw new Error(`The engine cannot be loaded: ${response.status} ${response.statusText}`);
  }
  const bytes = await response.arrayBuffer();
  const start = new Uint8Array(bytes, 0, 2);
  if (start[0] !== 0x1f || start[1] !== 0x8b) {
    return bytes;
  }
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip"))).arrayBuffer();
}

function script(src: string): Promise<void> {
  return new Promise((resolve, reject) => {
    const e = document.createElement("script");
    e.src = src;
    e.onload = () => resolve();
    e.onerror = () => reject(new Error(`${src} cannot be loaded`));
    document.head.append(e);
  });
}
