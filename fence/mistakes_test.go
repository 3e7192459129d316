package fence_test

import (
	"path/filepath"
	"testing"

	"github.com/conchlock/conch/internal/testkit/longtest"
	"github.com/conchlock/conch/internal/testkit/overlay"
)

// mistakes are the rules of the fence, each broken on purpose, and the test that must notice.
var mistakes = []struct{ what, test, in, old, new string }{
	{"an equal token is refused", "Stores", "Holder.admit", "if h.token < highest {", "if h.token <= highest {"},
	{"a larger token is refused", "Stores", "Holder.admit", "if h.token < highest {", "if h.token > highest {"},
	{"nothing is refused", "Stores", "Holder.admit", "if h.token < highest {", "if false {"},
	{"0 is a token", "ParseToken", "Token.Check", "if t == 0 || t > MaxToken {", "if t > MaxToken {"},
	{"2^53 is a token", "Stores", "Token.Check", "if t == 0 || t > MaxToken {", "if t == 0 || t > MaxToken+1 {"},
	{"leading zeros are read", "ParseToken", "ParseToken", " && t.String() == text {", " {"},

	{"who shares a lock is refused when a later holder has written", "Shared", "Holder.admit", "max(highest, h.lowest)", "h.token"},
	{"who shares a lock lets in again whom a later holder has kept out", "Shared", "Holder.admit", "max(highest, h.lowest)", "h.lowest"},
	{"a lowest token above the hold's own is taken", "Shared", "check", "h.lowest == 0 || h.lowest > token", "h.lowest == 0"},
	{"0 is taken for a lowest token", "Shared", "check", "h.lowest == 0 || h.lowest > token", "h.lowest > token"},
	{"a context has the lowest token of other holds, too", "SharedGoesAlong", "Lowest", "ok && h.token == token && ", "ok && "},
	{"a hold is taken for one of the whole lock", "Shared", "With", "h.lowest = shared.Lowest()", "_ = shared"},
	{"text is not checked for a lowest token above the hold's own", "HTTP", "ParseHolder", "err != nil || h.lowest > own", "err != nil"},

	{"memory: the turn ends before the write", "StoresWaiting", "Memory.Do", "\tdefer leave()\n\tif err := m.raise", "\tleave()\n\tif err := m.raise"},
	{"memory: the check comes after the write", "Stores", "Memory.Do", "if err := m.raise(h); err != nil {\n\t\treturn err\n\t}\n\treturn write()", "if err := write(); err != nil {\n\t\tm.raise(h)\n\t\treturn err\n\t}\n\treturn m.raise(h)"},
	{"memory: the check comes before the turn", "StoresWaiting", "Memory.Do", "\tleave, err := m.turns.enter(ctx, h.lock)", "\tif err := m.raise(h); err != nil {\n\t\treturn err\n\t}\n\tleave, err := m.turns.enter(ctx, h.lock)"},
	{"a turn is forgotten while others wait", "StoresWaiting", "turns.forget", "k.users--; k.users == 0", "k.users--; k.users <= 1"},
	{"who gives up keeps its place", "TurnsForget", "turns.enter", "\t\tt.forget(key, k)\n\t\treturn nil", "\t\treturn nil"},

	{"files: the lock is let go of before the write", "StoresWaiting", "keeper.do", "defer leave()", "leave()"},
	{"files: only this process is kept out", "StoresWaiting", "flock", "how := syscall.LOCK_EX", "how := syscall.LOCK_SH"},
	{"files: what is locked is open for reading only", "LockOnNFS", "lockFile", ":= open(path, os.O_RDWR, 0)", ":= open(path, os.O_RDONLY, 0)"},
	{"files: the check comes after the write", "Stores", "keeper.do", "\tif err := k.raise(path, h, elsewhere); err != nil {\n\t\treturn err\n\t}\n", "\tdefer k.raise(path, h, elsewhere)\n"},
	{"files: the token is read before the lock", "StoresWaiting", "keeper.do", "\tleave, err := k.enter(ctx, path, h.lock)\n", "\tif err := k.raise(path, h, 0); err != nil {\n\t\treturn err\n\t}\n\tleave, err := k.enter(ctx, path, h.lock)\n"},
	{"files: who gave up enters all the same", "LateLockIsReleased", "keeper.await", "if o := <-entered; o.err == nil {", "if o := <-entered; o.err != nil {"},
	{"files: the write begins before its token is kept", "DiskFull", "keeper.raise", "\t} else {\n\t\terr = replace(", "\t} else {\n\t\tdefer replace("},
	{"files: no sync before the rename", "PowerCuts", "replace", "err = f.Sync()", "err = nil"},
	{"files: no sync of the directory after the rename", "PowerCuts", "replace", "return d.syncDir(filepath.Dir(path))", "_ = filepath.Dir(path)\n\treturn nil"},
	{"files: a token that is there is taken to be on the disk", "PowerCuts", "keeper.raise", "err = k.disk.syncDir(filepath.Dir(path))", "err = nil"},
	{"files: the sidecar is written in place", "PowerCuts", "replace", "d.create(temp, path, perm)", "d.create(path, path, perm)"},
	{"files: a failed write of the token is no matter", "DiskFull", "replace", "\tif err != nil {\n\t\td.remove(temp)\n\t\treturn err", "\tif err != nil {\n\t\td.remove(temp)\n\t\treturn nil"},
	{"files: damage begins anew", "SidecarDamage", "keeper.read", "return nil, damaged(path, err)", "return make(map[string]Token), nil"},
	{"files: lines in any order are no damage", "SidecarDamage", "parseSidecar", "if !bytes.Equal(formatSidecar(highest), text) {", "if false {"},

	{"memory: a name is another lock's when it is typed differently", "NamesThatLookAlike", "Memory.Do", "h, err := check(ctx, lock, token)", "h, err := check(ctx, lock, token)\n\th.lock = lock"},
	{"files: tokens kept for a name as it was typed are forgotten", "TypedNames", "keeper.raise", "highest(known, h.lock)", "known[h.lock]"},
	{"files: sidecars of other spellings are not looked at", "TypedNames", "Directory.Do", "write, d.others(lock)...)", "write)"},
	{"files: what is mounted by itself has a fence", "MountedByItself", "OpenFile", "err = checkMount(path)", "checkMount(path)"},

	{"HTTP: the client's word is taken for the lock", "HTTP", "fenced.shown", "err != nil || lockname.Normal(name) != lockname.Normal(lock) {", "err != nil || name == \"\" {"},
	{"HTTP: of several tokens the first counts", "HTTP", "fenced.shown", "case len(tokens) > 1 || len(lowest) > 1 || len(locks) > 1:", "case len(lowest) > 1 || len(locks) > 1:"},
	{"HTTP: headers keep the lowest token of another hold", "SharedGoesAlong", "SetHeader", "h.Del(LowestHeader)", ""},
	{"HTTP: the lowest token is not read", "HTTP", "fenced.shown", "strings.Join(lowest, \"\")", "strings.Join(nil, \"\")"},
	{"HTTP: the handler runs after the Store's turn", "HTTPBusy", "fenced.ServeHTTP", "\t\tf.next.ServeHTTP(w, r)\n\t\treturn nil\n\t})", "\t\treturn nil\n\t})\n\tif begun {\n\t\tf.next.ServeHTTP(w, r)\n\t}"},

	{"gRPC: the client's word is taken for the lock", "Unary", "fencegrpc/shown", "err != nil || lockname.Normal(name) != lockname.Normal(lock) {", "err != nil || lockname.Normal(name) == \"\" {"},
	{"gRPC: a call keeps the lowest token of another hold", "Shared", "fencegrpc/outgoing", "md.Delete(LowestKey)", ""},
	{"gRPC: the lowest token is not read", "Shared", "fencegrpc/shown", "strings.Join(lowest, \"\")", "strings.Join(nil, \"\")"},
	{"gRPC: the handler runs after the Store's turn", "Busy", "fencegrpc/Server.serve", "\t\treturn handle(ctx)\n\t})\n\tswitch", "\t\treturn nil\n\t})\n\tif begun {\n\t\terr = handle(ctx)\n\t}\n\tswitch"},
	{"gRPC: what the caller was called with is sent, not its own hold", "Unary", "fencegrpc/outgoing", "md.Set(TokenKey, token.String())", "md.Append(TokenKey, token.String())"},
}

// TestMistakes makes every mistake and demands that a test catches it:
//
//	CONCH_TESTS=deep go test ./fence -run TestMistakes -v
func TestMistakes(t *testing.T) {
	for _, m := range mistakes {
		overlay.Mistake(t, longtest.Deep(), m.what, overlay.Edit{In: m.in, Old: m.old, New: m.new}, "^Test"+m.test+"$", "1m", "./"+filepath.Dir(m.in))
	}
}
