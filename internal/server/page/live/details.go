package live

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
)

// detail is the answer to a question about one job or lock. One of its fields is set.
type detail struct {
	Value any    `json:"value,omitempty"`
	Error string `json:"error,omitempty"` // of the source
}

// details returns a handler that asks one of the sources about a name.
func details[T any](sources []Source, ask func(ctx context.Context, s Source, name string) (T, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		name := r.FormValue("name")
		source, err := strconv.ParseUint(r.FormValue("source"), 10, 0)
		if name == "" || err != nil || source >= uint64(len(sources)) {
			http.Error(w, fmt.Sprintf("give a name, and a source from 0 to %d, as in ?name=backup&source=0", len(sources)-1), http.StatusBadRequest)
			return
		}

		ctx, cancel := context.WithTimeout(r.Context(), answerTime)
		defer cancel()
		var text []byte
		value, err := ask(ctx, sources[source], name)
		if err == nil {
			text, err = json.Marshal(detail{Value: value})
		}
		if err != nil {
			text, _ = json.Marshal(detail{Error: err.Error()}) // A string cannot fail.
		}

		w.Header().Set("Content-Type", "application/json")
		w.Header().Set("Cache-Control", "no-store")
		w.Header().Set("X-Content-Type-Options", "nosniff")
		_, _ = w.Write(text) // The browser may be gone.
	}
}
