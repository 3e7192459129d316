"""client.py ACTION LOCK [KEY] does with the Python package what the test otherwise does with the command."""

import sys

import conch

NOT_ACQUIRED, DONE = 73, 9


def main(action, name, key=None):
    options = {
        "hold": {},
        "share": {"shared": True},
        "lease": {"lease": "1m"},
        "try": {"wait": 0},
        "note": {},
        "job": {"once": key},
        "limited": {"once": key, "attempts": 2},
    }[action]

    with conch.Conch() as client:
        try:
            with client.lock(name, **options) as hold:
                answer = hold.note().decode() if action == "note" else hold.token
                print(answer, flush=True)
                sys.stdin.read()
                hold.check()
        except conch.Done:
            return DONE
        except (conch.Taken, conch.Paused):
            return NOT_ACQUIRED
    return 0


sys.exit(main(*sys.argv[1:]))
