package transport_test

import (
	"fmt"
	"testing"

	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/mem"

	"github.com/conchlock/conch/internal/testkit/linktest"
)

// foreignCodec is the codec of a framework that knows only its own messages.
type foreignCodec struct{}

func (foreignCodec) Name() string { return "proto" }

func (foreignCodec) Marshal(message any) (mem.BufferSlice, error) {
	return nil, fmt.Errorf("unknown message %T", message)
}

func (foreignCodec) Unmarshal(_ mem.BufferSlice, message any) error {
	return fmt.Errorf("unknown message %T", message)
}

// Peers reach each other although their program has replaced gRPC's default codec.
func TestProgramHasOwnCodec(t *testing.T) {
	usual := encoding.GetCodecV2("proto")
	encoding.RegisterCodecV2(foreignCodec{})
	t.Cleanup(func() { encoding.RegisterCodecV2(usual) })
	checkGoroutines(t)

	n := newNetwork(t)
	a, _ := linktest.Start(t, n, linktest.Config("a", 1), false)
	b, _ := linktest.Start(t, n, linktest.Config("b", 1), false)
	a.WaitUp("b")
	b.WaitUp("a")
}
