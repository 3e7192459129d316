package transport

import (
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/conchlock/conch/internal/node"
	"github.com/conchlock/conch/internal/transport/call"
	"github.com/conchlock/conch/internal/transport/codec"
	"github.com/conchlock/conch/internal/transport/link"
	"github.com/conchlock/conch/internal/transport/wire"
)

// dialed is a link.Stream that this peer has opened.
type dialed struct {
	*call.Call
	addr  string
	made  time.Time
	conn  net.Conn
	proof *proof // nil: nothing is proven

	coder codec.Coder
	batch []byte // reused, unless it was large
}

// Send implements link.Stream.
func (d *dialed) Send(f *link.Frame) error {
	switch f.Kind {
	case link.PacketsFrame:
		batch := d.coder.Encode(d.batch[:0], f.Packets)
		if cap(batch) <= 64<<10 {
			d.batch = batch
		}
		return d.Call.Send(batch)
	case link.HelloFrame:
		return send(d.Call, &wire.Frame{Frame: &wire.Frame_Hello{Hello: encodeHello(f.Hello)}})
	case link.BeatFrame:
		return send(d.Call, &wire.Frame{Frame: &wire.Frame_Beat{Beat: &wire.Beat{Ask: f.Ask, Leaving: f.Leaving, Renewing: f.Renewing}}})
	}
	panic(fmt.Sprintf("transport: a dialer sends no frame of kind %d", f.Kind))
}

// Recv implements link.Stream.
func (d *dialed) Recv(f *link.Frame) error {
	var answer wire.Answer
	b, err := d.Call.Recv()
	if err == nil {
		err = proto.Unmarshal(b, &answer)
	}
	if err != nil {
		return plain(err)
	}
	return decodeAnswer(f, &answer)
}

// messages is a call that carries encoded messages, as a call.Call does.
type messages interface {
	Send([]byte) error
	Recv() ([]byte, error)
}

func send(to messages, m proto.Message) error {
	b, err := proto.Marshal(m)
	if err != nil {
		return err
	}
	return to.Send(b)
}

// encoded makes a stream of package grpc carry encoded messages: as fields that Empty does not know.
type encoded struct{ grpc.ServerStream }

// Send implements messages.
func (s encoded) Send(b []byte) error {
	var m emptypb.Empty
	m.ProtoReflect().SetUnknown(b)
	return s.SendMsg(&m)
}

// Recv implements messages.
func (s encoded) Recv() ([]byte, error) {
	var m emptypb.Empty
	err := s.RecvMsg(&m)
	return m.ProtoReflect().GetUnknown(), err
}

// served is a link.Stream that another peer has opened.
type served struct {
	stream  messages
	caller  credentials.AuthInfo
	coder   codec.Coder
	packets []node.Packet
}

// serve carries a link that another peer has opened, and returns why it has ended.
func serve(links *link.Transport, stream messages, caller credentials.AuthInfo) error {
	err := links.Serve(&served{stream: stream, caller: caller})
	if errors.Is(err, io.EOF) {
		return nil
	}
	return coded(err)
}

// Send implements link.Stream.
func (s *served) Send(f *link.Frame) error { return plain(send(s.stream, encodeAnswer(f))) }

// Recv implements link.Stream.
func (s *served) Recv(f *link.Frame) error {
	b, err := s.stream.Recv()
	if err != nil {
		return plain(err)
	}
	clear(s.packets)
	var isBatch bool
	if s.packets, isBatch, err = s.coder.Decode(s.packets[:0], b); err != nil {
		return &link.ProtocolError{Text: err.Error()}
	}
	if isBatch {
		*f = link.Frame{Kind: link.PacketsFrame, Packets: s.packets}
		return nil
	}
	var other wire.Frame
	if err := proto.Unmarshal(b, &other); err != nil {
		return &link.ProtocolError{Text: err.Error()}
	}
	switch frame := other.GetFrame().(type) {
	case *wire.Frame_Beat:
		*f = link.Frame{Kind: link.BeatFrame, Ask: frame.Beat.GetAsk(), Leaving: frame.Beat.GetLeaving(), Renewing: frame.Beat.GetRenewing()}
	case *wire.Frame_Hello:
		hello := decodeHello(frame.Hello)
		*f = link.Frame{Kind: link.HelloFrame, Hello: hello}
		return proven(s.caller, hello.From)
	default:
		return &link.ProtocolError{Text: "a frame of a kind that this version does not know"}
	}
	return nil
}

// Close does nothing: the stream ends when serve returns.
func (s *served) Close() {}

// plain takes gRPC's wrapping from an error that people will read.
func plain(err error) error {
	if err == nil || err == io.EOF {
		return err
	}
	return errors.New(status.Convert(cause(err)).Message())
}

// coded gives the end of a stream its gRPC code.
func coded(err error) error {
	var refusal *link.Refusal
	var protocol *link.ProtocolError
	switch {
	case err == nil:
		return nil
	case errors.As(err, &refusal):
		return status.Error(codes.FailedPrecondition, err.Error())
	case errors.As(err, &protocol):
		return status.Error(codes.InvalidArgument, err.Error())
	}
	return status.Error(codes.Unavailable, err.Error())
}
