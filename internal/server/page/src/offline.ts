// The service worker of the static site. It keeps every file for the time when there is no
// network, and asks the network first, so that nobody sees an old page.

interface Kept extends Event {
  request: Request;
  waitUntil(work: Promise<unknown>): void;
  respondWith(answer: Promise<Response>): void;
}

const keepAll = async (): Promise<void> => {
  const files = (await (await fetch("files.json")).json()) as string[];
  await (await caches.open("conch")).addAll(["./", ...files]);
};

const answer = async (request: Request): Promise<Response> => {
  try {
    const response = await fetch(request);
    if (response.ok) {
      await (await caches.open("conch")).put(request, response.clone());
    }
    return response;
  } catch (e) {
    const kept = await caches.match(request, { ignoreSearch: true });
    if (kept) {
      return kept;
    }
    throw e;
  }
};

self.addEventListener("install", (e) => (e as Kept).waitUntil(keepAll()));
self.addEventListener("fetch", (e) => {
  const { request } = e as Kept;
  if (request.method === "GET" && new URL(request.url).origin === location.origin) {
    (e as Kept).respondWith(answer(request));
  }
});
