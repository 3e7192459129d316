package setup

import (
	"os"
	"slices"
	"unsafe"
)

// eraseArgs overwrites arguments of this process, so that ps no longer shows them. On Unix, os.Args
// points into the memory that ps reads. The strings themselves change, so copy them first. Strings that
// do not come from the command line stay as they are.
func eraseArgs(args []string) {
	for _, arg := range args {
		data := unsafe.StringData(arg)
		if slices.ContainsFunc(os.Args, func(own string) bool { return unsafe.StringData(own) == data }) {
			memory := unsafe.Slice(data, len(arg))
			clear(memory)
			copy(memory, "...")
		}
	}
}
