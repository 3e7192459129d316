package call

import "google.golang.org/protobuf/proto"

// SendMsg and RecvMsg let tests use a call like a stream of package grpc.

func (c *Call) SendMsg(m any) error {
	b, err := proto.Marshal(m.(proto.Message))
	if err != nil {
		return err
	}
	return c.Send(b)
}

func (c *Call) RecvMsg(m any) error {
	b, err := c.Recv()
	if err != nil {
		return err
	}
	return proto.Unmarshal(b, m.(proto.Message))
}
