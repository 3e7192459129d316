//go:build !unix

package settings

import (
	"os"
	"time"
)

// awaitInput does not wait, because one read of a Windows console returns all that was pasted.
func awaitInput(*os.File, time.Duration) bool { return false }
