package web

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/status"
)

// bodyTimeout is how long a client may take to send the body of a request.
const bodyTimeout = time.Minute

// bodyBudget limits the total size of the bodies of the requests in flight. The store's admission control sees a value
// only after it has been read.
type bodyBudget struct {
	limit int64
	used  atomic.Int64
}

// body is the body of one request. The bytes that it has read count against the budget until release.
type body struct {
	from    io.Reader
	budget  *bodyBudget
	charged int64
}

// Read implements io.Reader. It returns ErrBusy if the budget is exhausted.
func (b *body) Read(p []byte) (int, error) {
	n, err := b.from.Read(p)
	b.charged += int64(n)
	if b.budget.used.Add(int64(n)) > b.budget.limit {
		return n, fmt.Errorf("%w: the bodies of the requests in flight exceed %d bytes; retry later", status.ErrBusy, b.budget.limit)
	}
	return n, err
}

func (b *body) release() { b.budget.used.Add(-b.charged) }

// readAll returns the body of r, which may have at most limit bytes. The caller must call release, also after an error.
func (b *body) readAll(w http.ResponseWriter, r *http.Request, limit int) ([]byte, error) {
	tooLarge := fmt.Errorf("%w: the body exceeds %d bytes", status.ErrTooLarge, limit)
	switch encoding := r.Header.Get("Content-Encoding"); {
	case r.ContentLength > int64(limit):
		return nil, tooLarge
	case encoding != "" && !strings.EqualFold(encoding, "identity"):
		w.Header().Set("Accept-Encoding", "identity")
		return nil, errEncoded
	case r.Header.Get("Content-Range") != "":
		return nil, badRequest("the request has a Content-Range: send the whole value")
	case r.ContentLength == 0: // the server already waits for a disconnection, and a read deadline would look like one
		return []byte{}, nil
	}
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Now().Add(bodyTimeout)) // not every ResponseWriter supports deadlines
	b.from = http.MaxBytesReader(w, r.Body, int64(limit))
	content, err := io.ReadAll(b)
	switch {
	case err == nil:
		_ = control.SetReadDeadline(time.Time{})
	case errors.As(err, new(*http.MaxBytesError)):
		err = tooLarge
	case !errors.Is(err, status.ErrBusy):
		err = badRequest("cannot read the body: %v", err)
	}
	return content, err
}
