package relay

import "container/heap"

// wakes is a heap of the locks that need to look at the clock, the first one on
// top; of two at one instant, the one with the smaller name.
type wakes []*lock

func (w wakes) Len() int { return len(w) }

func (w wakes) Less(i, j int) bool {
	if w[i].wake != w[j].wake {
		return w[i].wake < w[j].wake
	}
	return w[i].site.Name < w[j].site.Name
}

func (w wakes) Swap(i, j int) {
	w[i], w[j] = w[j], w[i]
	w[i].place, w[j].place = i, j
}

// Push implements heap.Interface.
func (w *wakes) Push(x any) {
	l := x.(*lock)
	l.place = len(*w)
	*w = append(*w, l)
}

// Pop implements heap.Interface.
func (w *wakes) Pop() any {
	last := len(*w) - 1
	l := (*w)[last]
	(*w)[last] = nil
	*w = (*w)[:last]
	l.place = -1
	return l
}

// remove takes a lock out, if it is in.
func (w *wakes) remove(l *lock) {
	if l.place >= 0 {
		heap.Remove(w, l.place)
	}
}

// schedule notes when the lock needs to look at the clock again, or forgets it.
func (l *lock) schedule() {
	if l.idle() {
		l.process.forget(l)
		return
	}
	l.wake = l.nextWake()
	if l.place < 0 {
		heap.Push(&l.process.wakes, l)
	} else {
		heap.Fix(&l.process.wakes, l.place)
	}
}
