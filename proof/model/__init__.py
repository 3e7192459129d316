"""The state and the steps of relay, for one lock."""
