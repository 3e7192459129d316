"""The state machine that chooses a client's peer. It does no I/O, and reads no clock."""
