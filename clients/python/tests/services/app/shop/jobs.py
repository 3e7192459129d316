"""The leader's job. Unless the test slows it down, it takes no time."""

from shop.work import Work, is_judged


def send_reminders():
    if is_judged("scheduler"):
        with Work() as work:
            work.proceed()


async def send_reminders_async():
    if not is_judged("reminders"):
        return

    work = Work()
    try:
        await work.proceed_async()
    except Exception:
        work.end()
        raise
    except BaseException:  # A cancelled job finishes in its cleanup, which must not be cut off.
        await work.proceed_async()
        work.end()
        raise
    work.end()
