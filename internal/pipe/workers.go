package pipe

// maxIdle is how many goroutines may wait for a later call.
const maxIdle = 64

// workers runs functions at once, in goroutines that it reuses. A new goroutine has to grow its stack
// several times in a call of the client, which took a quarter of the server's CPU time.
type workers struct {
	next chan func()
	idle chan struct{} // It has a value for each goroutine that waits for next.
}

func newWorkers() workers {
	return workers{next: make(chan func()), idle: make(chan struct{}, maxIdle)}
}

func (w workers) start(f func()) {
	select {
	case w.next <- f:
	default:
		go w.work(f)
	}
}

func (w workers) work(f func()) {
	for f != nil {
		f()

		select {
		case w.idle <- struct{}{}:
		default:
			return
		}
		f = <-w.next
		<-w.idle
	}
}

// close ends each goroutine as soon as it is idle. No start may follow.
func (w workers) close() { close(w.next) }
