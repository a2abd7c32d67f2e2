package web

import (
	"net/http"
	"slices"
	"time"
)

// chunkBytes is how much of a response a client must read within stallTimeout.
const chunkBytes = 64 << 10

// stallTimeout is how long a write to a client may block or stay unacknowledged before the
// response ends. Tests shorten it.
var stallTimeout = 30 * time.Second

// pacedWriter ends the response to a client that stops reading, which would otherwise keep its
// claims forever.
type pacedWriter struct{ http.ResponseWriter }

// paced returns w with a deadline for each write.
func paced(w http.ResponseWriter) http.ResponseWriter {
	if _, already := w.(pacedWriter); already {
		return w
	}
	return pacedWriter{w}
}

// Unwrap serves http.ResponseController.
func (w pacedWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }

func (w pacedWriter) WriteHeader(code int) {
	w.extendDeadline()
	w.ResponseWriter.WriteHeader(code)
}

func (w pacedWriter) Write(p []byte) (written int, err error) {
	for chunk := range slices.Chunk(p, chunkBytes) {
		w.extendDeadline()
		n, err := w.ResponseWriter.Write(chunk)
		written += n
		if err != nil {
			return written, err
		}
	}
	return written, nil
}

// extendDeadline ignores its error, because not every ResponseWriter supports deadlines.
func (w pacedWriter) extendDeadline() {
	_ = http.NewResponseController(w.ResponseWriter).SetWriteDeadline(time.Now().Add(stallTimeout))
}
