function read(answer) {
    const run = JSON.parse(answer);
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
function changed(before, change) {
    const gone = new Set(change.gone);
    return [...before.filter((m) => !gone.has(m.id)), ...(change.sent ?? [])].map((m) => {
        const late = change.late?.some((l) => l.from === m.from && l.to === m.to) ?? false;
        return late === (m.late ?? false) ? m : { ...m, late };
    });
}
export const httpEngine = {
    async play(word, from) {
        let response;
        try {
            response = await fetch("api/play", {
                method: "POST",
                headers: { "Content-Type": "application/json" },
                body: JSON.stringify({ word, from }),
            });
        }
        catch {
            throw new Error("conch play does not answer any more. Start it again, and open the address that it prints.");
        }
        const text = await response.text();
        if (!response.ok) {
            throw new Error(text.trim());
        }
        return read(text);
    },
};
export async function wasmEngine() {
    if (typeof WebAssembly !== "object") {
        throw new Error("This browser has no WebAssembly, so it can only show the recorded runs.");
    }
    const [bytes] = await Promise.all([engineBytes(), script("wasm_exec.js")]);
    const go = new Go();
    const { instance } = await WebAssembly.instantiate(bytes, go.importObject);
    void go.run(instance);
    return { play: async (word, from) => read(conchPlay(word, from)) };
}
async function engineBytes() {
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
function script(src) {
    return new Promise((resolve, reject) => {
        const e = document.createElement("script");
        e.src = src;
        e.onload = () => resolve();
        e.onerror = () => reject(new Error(`${src} cannot be loaded`));
        document.head.append(e);
    });
}
