package service

import (
	"fmt"
	"io"
	"net/http"
)

// explainFormat adds a text to the answers with status 405 and 415. Connect says only in their
// headers what to send, and curl does not show those.
func explainFormat(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		next.ServeHTTP(&formatExplainer{w, r}, r)
	})
}

type formatExplainer struct {
	http.ResponseWriter
	request *http.Request
}

func (w *formatExplainer) WriteHeader(status int) {
	if status != http.StatusMethodNotAllowed && status != http.StatusUnsupportedMediaType {
		w.ResponseWriter.WriteHeader(status)
		return
	}

	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	w.Header().Set("X-Content-Type-Options", "nosniff")
	w.ResponseWriter.WriteHeader(status)
	_, _ = io.WriteString(w.ResponseWriter, wrongFormat(w.request, status)+": "+rightFormat(w.request)+"\n")
}

// Flush implements http.Flusher, which Connect needs for streams.
func (w *formatExplainer) Flush() { _ = http.NewResponseController(w.ResponseWriter).Flush() }

// Unwrap lets an http.ResponseController reach the connection.
func (w *formatExplainer) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func wrongFormat(r *http.Request, status int) string {
	switch {
	case status == http.StatusMethodNotAllowed:
		return fmt.Sprintf("this call does not take the method %.20s", r.Method)
	case r.Method == http.MethodGet:
		return "a GET request needs ?encoding=json&message=JSON, and no body"
	}
	return fmt.Sprintf("this call does not take the Content-Type %.100q", r.Header.Get("Content-Type"))
}

func rightFormat(r *http.Request) string {
	if streams(r) {
		return "it answers with a stream, so use gRPC, or send POST with Content-Type: application/connect+json, " +
			"and put a zero byte and the length of the JSON before it, as four bytes in big-endian order"
	}
	return "send POST with Content-Type: application/json and a JSON object, as with curl -H 'Content-Type: application/json' -d '{}'"
}
