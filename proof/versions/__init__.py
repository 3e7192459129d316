"""A model of changes of the voters and the TTL, with its invariants and runs."""
