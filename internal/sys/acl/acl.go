// Package acl keeps other users out of files on Windows, where a mode such as 0600 protects nothing.
package acl

import "runtime"

// Needed reports whether this system ignores the modes of files.
const Needed = runtime.GOOS == "windows"
