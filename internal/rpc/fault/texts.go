package fault

// WrongHost begins a peer's refusal of the host that a request names. A proxy's refusal differs.
//
// It is a constant of the protocol, and never changes: peers say this in no other way, and
// clients look for it.
const WrongHost = "the request asks for host "

// NoConnectionAlert is how a peer says ErrNoConnection at a port for TLS, in place of a handshake that it
// has no room for: a record with the fatal alert user_canceled. It is a constant of the protocol.
const NoConnectionAlert = "\x15\x03\x03\x00\x02\x02\x5a"
