"""The events that a recipe for a nightly job meets. Its time comes only if an event says so."""

import time

_REACTION = 3  # A run that is wrongly repeated begins within so many seconds.


def a_deployment_during_a_run(stage):
    """The run outlasts restarts of the peers. A new replica repeats it after a stop, only once."""
    with stage.switch("slow"):
        stage.start_pair()
        runner = stage.replica_of(stage.await_entry("begins", 0))
        stage.cluster.restart_in_turn(stage.until)
        stage.require(not stage.find("quits"), "the run has lost its lock")

        for replica in sorted(stage.running(), key=lambda replica: replica is runner):
            stage.terminate(replica)
            stage.watch(_REACTION)
    stage.require(stage.await_exit(runner) == 0, "the replica fails at its stop")

    since = stage.now()
    stage.start_pair()
    stage.await_entry("ends", since)
    stage.watch(_REACTION)
    stage.require(len(stage.find("begins", since)) == 1, "the run is repeated after its success")


def the_scheduled_time(stage):
    """Two replicas have a job for each minute. One of them runs it."""
    stage.finish()
    for replica in [stage.start(SHOP_SCHEDULE="* * * * *") for _ in range(2)]:
        assert replica.request("GET", "/started")[0] == 200

    minute = (time.time() + _REACTION) // 60 + 1
    while time.time() < minute * 60:
        stage.watch(1)

    def runs():
        return [entry for entry in stage.find("begins") if entry.time // 60 == minute]

    stage.until(runs, "the job runs at its time")
    stage.watch(_REACTION)
    stage.require(len(runs()) == 1, "a period has two runs")
