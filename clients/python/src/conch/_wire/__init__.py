"""How a client finds a peer, proves who it is, and makes one call."""
