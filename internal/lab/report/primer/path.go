package primer

// Function is a place in the code.
type Function struct {
	File string // from the root of the repository
	Name string // as in Node.step
}

// Stage is one step of a request's way through the code.
type Stage struct {
	Text      string
	Functions []Function // in the order in which the text speaks of them
}

// Handlers are the functions in which an algorithm takes part in a request.
type Handlers struct{ Ask, Answer, Enter Function }

// handledBy returns the handlers of an algorithm that begins each of its steps in one function.
func handledBy(file, name string) Handlers {
	f := Function{file, name}
	return Handlers{f, f, f}
}

// Path returns the way of one request through the code: to the gRPC stream, and back.
func (p *Primer) Path() []Stage {
	const node, transport = "internal/peer/node/", "internal/peer/transport/"
	return []Stage{
		{
			"A program asks for the lock. Its peer advances the Lamport clock, and calls the algorithm.",
			[]Function{{node + "locks.go", "Node.Acquire"}, {node + "step.go", "Node.step"}},
		},
		{
			"The algorithm returns the messages to send. The peer logs each one, and queues it for its receiver.",
			[]Function{p.Handlers.Ask, {node + "step.go", "Node.send"}},
		},
		{
			"The peer has opened a stream to each other peer, with the gRPC call Link. A goroutine writes the queue to that stream.",
			[]Function{{transport + "dial.go", "Transport.Dial"}, {transport + "streams.go", "dialed.Send"}},
		},
		{
			"At the other peer, the gRPC handler of Link reads the message. That peer advances its clock, and calls its algorithm.",
			[]Function{{transport + "transport.go", "server.Link"}, {transport + "streams.go", "served.Recv"}, {node + "step.go", "Node.receive"}},
		},
		{
			"The algorithm answers, now or later. The answer travels as in steps 2 to 4, on the stream that its sender has opened.",
			[]Function{p.Handlers.Answer},
		},
		{
			"The first peer's algorithm receives the answers. When it may enter, the peer wakes the program, which is now inside.",
			[]Function{p.Handlers.Enter, {node + "locks.go", "Node.grant"}},
		},
	}
}
