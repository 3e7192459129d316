package fence_test

import (
	"github.com/conchlock/conch/fence"
)

// hold stands for what conch.Mutex.Lock returns. It is a hold of the lock of that name.
type hold string

func (h hold) Lock() string     { return string(h) }
func (hold) Token() fence.Token { return 33 }
