"""Locks of the Conch peer on this machine. Needs Python 3.9 and nothing else.

    with Conch().lock("nightly", wait=10) as hold:
        save(report, token=hold.token)  # what is written to can refuse an older token
        hold.check()                    # raises Lost before the lease can end
"""
import base64, contextlib, http.client, json, os, socket, tempfile, threading, time, uuid
def now_ns(read=lambda name: time.clock_gettime_ns(getattr(time, "CLOCK_" + name, time.CLOCK_MONOTONIC))):
    return read("MONOTONIC_RAW") - read("MONOTONIC") + read("BOOTTIME")  # nobody steers it, and it counts the time asleep
def process():  # the peer notices when it has ended
    try: return " ".join([open("/proc/sys/kernel/random/boot_id").read().strip(), os.readlink("/proc/self/ns/pid"), str(os.getpid())])
    except OSError: return ""
class ConchError(Exception): code = None  # as in docs/service.md; None if no peer answered
class NotAcquired(ConchError): """The lock, or its note, was not to be had in that time."""
class Lost(ConchError): """The hold has ended, or is about to: stop."""
def default_addr():
    mine = "/run/conch" if os.getuid() == 0 else f"{tempfile.gettempdir()}/conch-{os.getuid()}"
    run = os.environ.get("XDG_RUNTIME_DIR")
    return os.environ.get("CONCH_ADDR") or f"unix:{run + '/conch' if run else mine}/conch.sock"

class Conch:
    def __init__(self, addr: "str | None" = None, ttl: float = 15.0, label: str = "python"):
        self.addr, self.ttl, self.label, self.pid, self.session = addr or default_addr(), ttl, label, os.getpid(), None
        self.holds, self.untold, self.news, self.closed, self.opening = {}, [], threading.Event(), False, threading.Lock()
        self.open(None); threading.Thread(target=self.keep_alive, daemon=True).start()
    def open(self, ended):  # a new session, unless another thread has opened one
        with self.opening:
            if self.session != ended:
                return
            fields = {"ttl": f"{self.ttl}s", "label": self.label, "process": process()}
            self.session = self.call_newer("Open", 5.0, {"punctual": True}, fields)["session"]
    def call_newer(self, name: str, timeout: float, newer: dict[str, object], fields: dict[str, object]) -> dict[str, object]:
        """Makes a call, without the newer fields if the peer is too old to know them."""
        try:
            return self.call(name, timeout, **newer, **fields)
        except ConchError as e:
            if e.code != "invalid_argument":
                raise
        return self.call(name, timeout, **fields)
    def call(self, name, timeout=5.0, **fields):  # over a connection of its own
        unix = self.addr.startswith("unix:")
        conn = http.client.HTTPConnection("localhost" if unix else self.addr, timeout=timeout)
        try:
            if unix: conn.sock = socket.socket(socket.AF_UNIX); conn.sock.settimeout(timeout); conn.sock.connect(self.addr[len("unix:"):])
            conn.request("POST", "/conch.v1.Locks/" + name, json.dumps(fields), {"Content-Type": "application/json"})
            answer = conn.getresponse(); said = json.loads(answer.read())
        except (OSError, ValueError, http.client.HTTPException) as e:
            raise ConchError(f"no peer answers at {self.addr}: {e}") from e
        finally: conn.close()
        if answer.status != 200:
            error = (NotAcquired if said["code"] == "deadline_exceeded" else ConchError)(said.get("message", said["code"]))
            error.code = said["code"]; raise error
        return said
    def tell(self, name, **fields):  # now, or else as soon as the peer answers again
        try: return self.call(name, session=self.session, **fields)
        except ConchError as e:
            if e.code is None: self.untold.append((name, fields))
            return {}
    def keep_alive(self):  # three times in the TTL, and in each lease
        while not self.closed:
            self.news.wait(min([self.ttl] + [max(h.left(), 0.05) for h in list(self.holds.values()) if h.end_ns]) / 3)
            self.news.clear(); holds = dict(self.holds)
            for _ in range(len(self.untold)): self.tell(self.untold[0][0], **self.untold.pop(0)[1])
            try: leases = self.call("KeepAlive", timeout=self.ttl / 3, session=self.session, askedNs=now_ns()).get("leases", [])
            except ConchError as e:
                if e.code is None: continue  # each hold sees when its time is over
                leases = []  # the session has ended, and lock opens another
            leases = {(l["lock"], l["token"]): l for l in leases}
            for key, hold in holds.items(): hold.renew(leases.get(key))
    def lock(self, name: str, wait: "float | None" = None, label: str = "", shared: bool = False, slots: int = 0, take: int = 1) -> "Hold":  # for ever, or so many seconds
        if self.pid != os.getpid(): self.__init__(self.addr, self.ttl, self.label)  # a forked child has a session of its own
        wish, until, ended = {"requestId": uuid.uuid4().hex, "lock": name, "label": label, **({"share": {"take": take, "of": slots}} if shared or slots else {})}, time.monotonic() + (wait or 0), ""
        while True:
            if wait is not None: wish["wait"] = f"{max(0, until - time.monotonic()):.3f}s"
            try:
                self.open(ended); session = self.session
                hold = Hold(self, self.call("Acquire", None if wait is None else wait + 5, session=session, askedNs=now_ns(), **wish)["lease"], wish["requestId"])
                if hold.end_ns > now_ns():
                    return hold
                with contextlib.suppress(Lost):  # This program was paused during its turn, so it asks again.
                    hold.release()
                wish["requestId"] = uuid.uuid4().hex
            except BaseException as e:
                code = e.code if isinstance(e, ConchError) and not self.closed else "none"
                if code == "not_found": ended = session; continue  # the peer was started again
                if code in (None, "unavailable") and (wait is None or time.monotonic() < until): time.sleep(0.1); continue  # in the same place in the queue
                self.tell("Cancel", requestId=wish["requestId"])
                raise
    def close(self) -> None: self.closed = True; self.pid == os.getpid() and self.tell("Close")

class Hold:
    def __init__(self, conch, lease, wish):
        self.lowest = int(lease.get("lowest", lease["token"])); self.conch, self.lock, self.token, self.end_ns, self.wish, self.pid = conch, lease["lock"], int(lease["token"]), 0, wish, os.getpid()
        self.sequence, self.noting = 0, threading.Lock()
        self.renew(lease); conch.holds[lease["lock"], lease["token"]] = self; conch.news.set()
    def renew(self, lease):  # None: the peer does not hold it any more
        self.end_ns = int(lease["askedNs"]) + int(float(lease["length"][:-1]) * 0.998e9) if lease else 0
    def left(self) -> float:  # the seconds in which it is certainly held, less a margin to stop in
        return max(0.0, (self.end_ns - now_ns()) / 1e9 - min(self.conch.ttl / 16, 0.1))
    def check(self) -> None:
        if self.left() == 0: raise Lost(f"lock {self.lock!r} is lost")
    def ask(self, name, wait, **fields): return self.conch.call(name, wait + 5, session=self.conch.session, lock=self.lock, token=str(self.token), wait=f"{wait:.3f}s", **fields)
    def note(self, wait: float = 30) -> bytes: return base64.b64decode(self.ask("Recall", wait)["memo"].get("note", ""))  # that a holder left last; b"" if there is none
    def set_note(self, note: bytes, wait: float = 30) -> None:
        """Leaves a note for later holders. Its number keeps a late call from undoing a later one."""
        hold = {"session": self.conch.session, "lock": self.lock, "token": str(self.token)}
        fields = {**hold, "wait": f"{wait:.3f}s", "note": base64.b64encode(note).decode()}
        with self.noting:
            self.sequence += 1
            self.conch.call_newer("SetNote", wait + 5, {"sequence": self.sequence}, fields)
    def done(self, key: str, wait: float = 30) -> bool: return any(run["key"] == key for run in self.ask("Recall", wait)["memo"].get("runs", []))
    def complete(self, key: str, wait: float = 30) -> None: self.ask("Complete", wait, run={"key": key})  # so that nobody does it again
    def release(self) -> None:  # if lost, too: others get in the sooner
        if self.pid != os.getpid(): return  # a forked child's end gives nothing of its parent's back
        held = self.conch.holds.pop((self.lock, str(self.token)), None) and self.left() > 0
        ends = ("Release", {"lock": self.lock, "token": str(self.token), "lost": not held}), ("Cancel", {"requestId": self.wish})  # no Acquire that is late counts
        if not held: self.conch.untold.extend(ends), self.conch.news.set()  # in the background
        if not held or [self.conch.tell(name, **fields) for name, fields in ends][0].get("lost"):
            raise Lost(f"lock {self.lock!r} was lost while it was held")
    def __enter__(self): return self
    def __exit__(self, kind, *_):
        with contextlib.suppress(*[Lost] if kind else []): self.release()
