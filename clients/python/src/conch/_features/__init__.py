"""What is built on a client: job records, leaders, reservations, nesting and shutdown."""
