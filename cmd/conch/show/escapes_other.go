//go:build !windows

package show

import "os"

// enableEscapes reports true, because terminals always obey escape sequences on these systems.
func enableEscapes(*os.File) bool { return true }
