package web

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web/budget"
	"github.com/paxoskv/paxoskv/term"
)

// bodyTimeout is how long a client may take to send the body of a request.
const bodyTimeout = time.Minute

// readValue returns the encoded value in the body of r: a binary if isRaw is set, and otherwise the
// term that the body spells.
func (a *account) readValue(w http.ResponseWriter, r *http.Request, isRaw bool, limit int) (value term.Raw, err error) {
	content, held, err := a.readBody(w, r, limit)
	if err != nil {
		return nil, err
	}
	if isRaw {
		value, err = term.Encode(content)
	} else {
		value, err = a.parseBody(r.Header, content)
	}
	if len(value) > limit {
		return nil, driver.TooLarge("value", len(value), limit)
	}
	held.Settle(len(value))
	return value, err
}

func (a *account) parseBody(h http.Header, content []byte) (term.Raw, error) {
	if err := checkCharset(h, content); err != nil {
		return nil, err
	}
	value, err := a.parse(string(content))
	if errors.Is(err, term.ErrSyntax) {
		err = badRequest("the body is not an Erlang term: %v; add the parameter raw to store it as it is", err)
	}
	return value, err
}

// checkCharset rejects a text that is in another charset than UTF-8. Some libraries label every
// text as Latin-1, so the label of valid UTF-8 is ignored.
func checkCharset(h http.Header, content []byte) error {
	isUTF16 := len(content) > 1 && (content[0] == 0 || content[len(content)-1] == 0)
	if isUTF16 || bytes.HasPrefix(content, []byte("\xFF\xFE")) || bytes.HasPrefix(content, []byte("\xFE\xFF")) {
		return fmt.Errorf("%w: it looks like UTF-16", errCharset)
	}
	_, attributes, _ := mime.ParseMediaType(h.Get("Content-Type")) // a malformed type has no charset
	charset := strings.ToLower(attributes["charset"])
	if slices.Contains([]string{"", "utf-8", "utf8"}, charset) || utf8.Valid(content) {
		return nil
	}
	return fmt.Errorf("%w: its charset is %.40q", errCharset, charset)
}

// readBody returns the body of r, which may have at most limit bytes, and its claim.
func (a *account) readBody(w http.ResponseWriter, r *http.Request, limit int) ([]byte, *budget.Claim, error) {
	isEncoded := func(encoding string) bool { return encoding != "" && !strings.EqualFold(encoding, "identity") }
	switch {
	case r.ContentLength > int64(limit):
		return nil, nil, bodyTooLarge(limit)
	case slices.ContainsFunc(r.Header.Values("Content-Encoding"), isEncoded):
		w.Header().Set("Accept-Encoding", "identity")
		return nil, nil, errEncoded
	case r.Header.Get("Content-Range") != "":
		return nil, nil, badRequest("the request has a Content-Range: send the whole value")
	case r.ContentLength == 0: // the server already waits for a disconnection, and a read deadline would look like one
		return []byte{}, a.bodies.NewClaim(a.client), nil
	}
	control := http.NewResponseController(w)
	_ = control.SetReadDeadline(time.Now().Add(a.patience + bodyTimeout)) // not every ResponseWriter supports deadlines
	content, held, err := a.readClaimed(r, limit)
	switch {
	case errors.Is(err, status.ErrBusy):
		return nil, nil, err
	case err != nil:
		return nil, nil, badRequest("cannot read the body: %v", err)
	case len(content) > limit:
		return nil, nil, bodyTooLarge(limit)
	}
	_ = control.SetReadDeadline(time.Time{})
	return content, held, nil
}

// readClaimed reads up to limit+1 bytes. It claims all of them in advance, because uploads that
// each have a part of the budget could all fail. A body of unknown length claims the limit, unless
// it is short.
func (a *account) readClaimed(r *http.Request, limit int) (content []byte, held *budget.Claim, err error) {
	if r.ContentLength > 0 {
		held, err = a.reserve(a.bodies, int(r.ContentLength))
		if err == nil {
			content = make([]byte, r.ContentLength)
			_, err = io.ReadFull(r.Body, content)
		}
		return content, held, err
	}
	body := io.LimitReader(r.Body, int64(limit)+1)
	start, err := io.ReadAll(io.LimitReader(body, budget.FreeBytes))
	if err != nil || len(start) < budget.FreeBytes {
		return start, a.bodies.NewClaim(a.client), err
	}
	held, err = a.reserve(a.bodies, limit)
	if err == nil {
		content, err = io.ReadAll(io.MultiReader(bytes.NewReader(start), body))
		held.Settle(len(content))
	}
	return content, held, err
}

func bodyTooLarge(limit int) error {
	return fmt.Errorf("%w: the body exceeds %d bytes", status.ErrTooLarge, limit)
}
