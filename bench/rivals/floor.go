package main

import (
	"context"
	"fmt"
	"io"
	"net"
	"os"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/wrapperspb"
)

// floor is a stream of gRPC to another process that sends back what it gets. A round trip of
// a small message is the unit in which times are told.
type floor struct {
	network *network
	server  *process
	conn    *grpc.ClientConn
	stream  grpc.ClientStream
}

var floorStream = grpc.StreamDesc{StreamName: "Echo", ServerStreams: true, ClientStreams: true, Handler: echo}

func echo(_ any, s grpc.ServerStream) error {
	m := new(wrapperspb.BytesValue)
	for {
		if err := s.RecvMsg(m); err != nil {
			return nil
		}
		if err := s.SendMsg(m); err != nil {
			return err
		}
	}
}

func floorMain() error {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return err
	}
	s := grpc.NewServer()
	s.RegisterService(&grpc.ServiceDesc{ServiceName: "Floor", HandlerType: (*any)(nil), Streams: []grpc.StreamDesc{floorStream}}, nil)
	go func() {
		io.Copy(io.Discard, os.Stdin)
		s.Stop()
	}()
	fmt.Println(l.Addr())
	return s.Serve(l)
}

func startFloor(trip time.Duration) (*floor, error) {
	server, err := startSelf("", "floor")
	if err != nil {
		return nil, err
	}
	var addr string
	if _, err := fmt.Fscanln(server.out, &addr); err != nil {
		return nil, err
	}
	f := &floor{network: newNetwork(trip), server: server}
	if err := f.network.expose(addr); err != nil {
		return nil, err
	}
	if f.conn, err = grpc.NewClient(f.network.from(elsewhere, []string{addr})[0], grpc.WithTransportCredentials(insecure.NewCredentials())); err != nil {
		return nil, err
	}
	f.stream, err = f.conn.NewStream(context.Background(), &floorStream, "/Floor/Echo")
	return f, err
}

func (f *floor) stop() {
	f.conn.Close()
	f.server.stop()
	f.network.close()
}

// roundTrip measures for a moment.
func (f *floor) roundTrip() (time.Duration, error) {
	m, back := wrapperspb.Bytes(make([]byte, 32)), new(wrapperspb.BytesValue)
	var times []time.Duration
	for end := time.Now().Add(300 * time.Millisecond); time.Now().Before(end); {
		began := time.Now()
		if err := f.stream.SendMsg(m); err != nil {
			return 0, err
		}
		if err := f.stream.RecvMsg(back); err != nil {
			return 0, err
		}
		times = append(times, time.Since(began))
	}
	return quantile(times, 0.5), nil
}
