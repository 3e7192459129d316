"""The sessions, requests and holds of one client."""
