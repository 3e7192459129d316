package fault

// WrongHost begins a peer's refusal of the host that a request names. A proxy's refusal differs.
//
// It is a constant of the protocol, and never changes: released peers say this in no other way, and
// released clients look for it.
const WrongHost = "the request asks for host "
