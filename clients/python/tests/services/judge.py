"""Reads the log of a service and of its rival, and finds what must never happen."""

from typing import NamedTuple

from peers import SOON


class Entry(NamedTuple):
    """A line of the log. All processes append to one file, so its lines are in their true order.

    The verbs of a replica:

        begins, steps, ends   it works on something that needs the lock
        quits                 it gives up such work, because it has lost its lock or its transaction
        serves                its entrypoint has started the server

    What the test says about a replica:

        stops    it has been sent SIGTERM
        freezes  it stands still from now on, so periods may have no run until its lease has ended
        strands  it is cut off from the peers, with the same effect on the periods
        dies     it may be killed from now on, in the middle of its work
        exits    its last process has ended

    The rival takes and releases the lock. If the peer vanishes, nobody can get the lock again.
    """

    time: float
    who: str
    verb: str
    work: str = ""

    @classmethod
    def parse(cls, line):
        time, *words = line.split()
        return cls(float(time), *words)


class Judge:
    """Applies these rules to one lock:

    1. Work takes no step once somebody else has had the lock, except one that a freeze has delayed.
    2. Work that has begun ends, unless it is killed.
    3. If the work is a job with a period, no period has two runs, and no two in a row have none.
    4. After the end of work and after a clean stop, the lock does not stay taken.
    5. Nothing begins in a replica after SIGTERM.
    """

    def __init__(self, period=None):
        self.faults = []
        self._period = period
        self.working = {}  # the replica of each work that has not ended
        self._overtaken = {}  # who has had the lock since such work began
        self._frozen = set()  # work that has taken no step since a freeze
        self._rival = None  # its name, while it holds the lock
        self._idle_since = None  # when the lock should have become free, unless it was used since
        self._last_run = None  # the number of the latest period with a run
        self._stopped, self._killed = set(), set()
        self._has_peer = True

    def read(self, entry):
        self.advance(entry.time)
        getattr(self, "_" + entry.verb)(entry)

    def advance(self, now):
        """Find what is overdue, given that all lines up to this time have been read."""
        if self._idle_since is not None and now > self._idle_since + SOON:
            self._idle_since = None
            self.faults.append("the lock stays taken, although nobody works")

        if self._last_run is not None and now // self._period > self._last_run + 2:
            self._last_run = None
            self.faults.append("two periods in a row have no run")

    def is_settled(self):
        """Report whether all work has ended, and the lock has been free since."""
        return not self.working and self._idle_since is None

    def _begins(self, entry):
        self._serves(entry)
        self._enter(entry.who)
        self.working[entry.work] = entry.who
        if self._rival:
            self._overtaken[entry.work] = self._rival

        if self._period:
            period = entry.time // self._period
            if period == self._last_run:
                self.faults.append("a period has two runs")
            self._last_run = period

    def _steps(self, entry):
        self._idle_since = None
        if entry.work in self._frozen:
            self._frozen.remove(entry.work)
        elif other := self._overtaken.pop(entry.work, None):
            self.faults.append(f"{entry.who} works without the lock, which {other} has got")

    def _ends(self, entry):
        self._steps(entry)
        del self.working[entry.work]
        if entry.who not in self._killed:
            self._idle_since = entry.time

    def _quits(self, entry):
        del self.working[entry.work]

    def _serves(self, entry):
        if entry.who in self._stopped:
            self.faults.append(f"{entry.who} {entry.verb} after SIGTERM")

    def _takes(self, entry):
        self._enter(entry.who)
        self._rival = entry.who

    def _releases(self, entry):
        self._rival = None

    def _enter(self, who):
        self._idle_since = None
        self._overtaken.update(dict.fromkeys(self.working, who))

    def _stops(self, entry):
        self._stopped.add(entry.who)

    def _freezes(self, entry):
        self._strands(entry)
        self._frozen.update(work for work, who in self.working.items() if who == entry.who)

    def _strands(self, entry):
        self._last_run = self._idle_since = None

    def _dies(self, entry):
        self._killed.add(entry.who)

    def _vanishes(self, entry):
        self._has_peer = False

    def _exits(self, entry):
        unfinished = [work for work, who in self.working.items() if who == entry.who]
        for work in unfinished:
            del self.working[work]
        if entry.who in self._killed:
            return

        if unfinished:
            self.faults.append(f"the work of {entry.who} is cut off")
        if self._has_peer and self._idle_since is None:
            self._idle_since = entry.time
