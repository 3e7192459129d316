// Package floor is the unit of all benchmarks: the round trip of one small packet over a plain gRPC
// stream to another process, without a link, a node or an algorithm.
package floor

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/conchlock/conch/internal/peer/transport/wire"
)

// Serve is the other process. It writes its address to out, and answers until in ends.
func Serve(in io.Reader, out io.Writer) error {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	server := grpc.NewServer()
	wire.RegisterPeersServer(server, echo{})
	go func() {
		_, _ = io.Copy(io.Discard, in) // An error ends it too.
		server.Stop()
	}()
	fmt.Fprintln(out, listener.Addr())
	return server.Serve(listener)
}

// echo answers every frame at once.
type echo struct{ wire.UnimplementedPeersServer }

func (echo) Link(stream wire.Peers_LinkServer) error {
	answer := &wire.Answer{Answer: &wire.Answer_Ack{Ack: &wire.Ack{Received: 1}}}
	for {
		if _, err := stream.Recv(); err != nil {
			return nil
		}
		if err := stream.Send(answer); err != nil {
			return err
		}
	}
}

// Stream leads to a process that runs Serve.
type Stream struct {
	conn   *grpc.ClientConn
	stream wire.Peers_LinkClient
	frame  *wire.Frame
}

// Dial opens a stream.
func Dial(addr string) (*Stream, error) {
	conn, err := grpc.NewClient("passthrough:///"+addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
	if err != nil {
		return nil, err
	}
	stream, err := wire.NewPeersClient(conn).Link(context.Background())
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	request := &wire.RicartAgrawalaRequest{Stamp: &wire.Stamp{Time: 1 << 50, Peer: "a", Incarnation: 1 << 50}}
	packet := &wire.Packet{
		Number: 1000, Time: 1 << 50, Lock: "nightly-report",
		Message: &wire.Packet_RicartAgrawalaRequest{RicartAgrawalaRequest: request},
	}
	frame := &wire.Frame{Frame: &wire.Frame_Batch{Batch: &wire.Batch{Packets: []*wire.Packet{packet}}}}
	return &Stream{conn, stream, frame}, nil
}

// RoundTrip sends the packet and waits for the answer.
func (s *Stream) RoundTrip() error {
	if err := s.stream.Send(s.frame); err != nil {
		return err
	}
	_, err := s.stream.Recv()
	return err
}

// Close closes the stream.
func (s *Stream) Close() error { return s.conn.Close() }
