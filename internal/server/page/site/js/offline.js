"use strict";
const keepAll = async () => {
    const files = (await (await fetch("files.json")).json());
    await (await caches.open("conch")).addAll(["./", ...files]);
};
const answer = async (request) => {
    try {
        const response = await fetch(request);
        if (response.ok) {
            await (await caches.open("conch")).put(request, response.clone());
        }
        return response;
    }
    catch (e) {
        const kept = await caches.match(request, { ignoreSearch: true });
        if (kept) {
            return kept;
        }
        throw e;
    }
};
self.addEventListener("install", (e) => e.waitUntil(keepAll()));
self.addEventListener("fetch", (e) => {
    const { request } = e;
    if (request.method === "GET" && new URL(request.url).origin === location.origin) {
        e.respondWith(answer(request));
    }
});
