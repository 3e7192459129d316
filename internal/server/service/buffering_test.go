package service

import (
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	"github.com/conchlock/conch/internal/sys/env"
	"github.com/conchlock/conch/proto/conch/v1/conchv1connect"
)

// By default, nginx holds back the messages of a stream until its buffer is full.
func TestStreamsAskNotToBeBuffered(t *testing.T) {
	t.Parallel()
	s := New(env.Open(join(t)))
	defer s.Close()

	streams := make(map[string]bool) // by path
	protoregistry.GlobalFiles.RangeFilesByPackage("conch.v1", func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				method := service.Methods().Get(j)
				streams["/"+string(service.FullName())+"/"+string(method.Name())] = method.IsStreamingServer()
			}
		}
		return true
	})
	if !streams[conchv1connect.ViewsWatchProcedure] {
		t.Fatalf("the streams were not found: %v", streams)
	}

	for path, isStream := range streams {
		w := post(s, path, "text/plain", "") // The call is refused, so it ends.
		if asks := w.Header().Get("X-Accel-Buffering") == "no"; asks != isStream {
			t.Errorf("%s has the headers %v", path, w.Header())
		}
	}
}
