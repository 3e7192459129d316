"""The thread on which all clients of a process run, and how callers wait for that thread."""
