"""Why the model may use real time: the margins of 2 rho make up for the rates of clocks.

Each claim compares what two clocks count over the same stretch of real time.
"""

from notation import claim, obeys


def rates_agree(a: float, b: float, rho: float) -> bool:
    """Section 1."""
    return 0.0 <= rho <= 0.5 and a >= b * (1.0 - rho) >= 0.0 and b >= a * (1.0 - rho)


@claim
def a_lease_ends_first_at_its_asker(asker: float, granter: float, d: float, rho: float) -> None:
    margin = 2.0 * rho if obeys("section 2: the asker shortens a lease by 2 rho") else 0.0
    if rates_agree(asker, granter, rho) and granter >= d > 0.0:
        assert asker >= d * (1.0 - margin)


@claim
def a_wait_ends_last_at_its_waiter(waiter: float, other: float, d: float, rho: float) -> None:
    margin = 2.0 * rho if obeys("rules 7 and 34: a wait is longer by 2 rho") else 0.0
    if rates_agree(waiter, other, rho) and waiter >= d * (1.0 + margin) > 0.0:
        assert other >= d
