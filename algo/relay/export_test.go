package relay

// Deferred returns the members whose messages the latest call of Step has delivered without a step.
func (p *Process) Deferred() []*Member { return p.batch.deferred }
