package web

import (
	"io"
	"net/http"
	"slices"
	"strconv"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

// A conversion returns the bytes that a route serves for an entry whose value is no binary, and
// false if there are none.
type conversion func(*paxos.Entry) (string, bool)

// holderText is the conversion of the text routes.
func holderText(e *paxos.Entry) (string, bool) {
	if !isHeldOnNode(e) {
		return "", false
	}
	return bucket.HolderText(term.Raw(e.Value)), true
}

// isHeldOnNode reports whether an entry is tied to a process or a node, like an Erlang lock.
func isHeldOnNode(e *paxos.Entry) bool {
	return slices.ContainsFunc(e.Ties, func(tie paxos.Tie) bool {
		return tie.Kind == paxos.TiePID || tie.Kind == paxos.TieNode
	})
}

// rawBytes is the conversion of the parameter raw.
func rawBytes(e *paxos.Entry) (string, bool) {
	if content, ok := bytesOf(e.Value); ok {
		return content, true
	}
	return holderText(e)
}

// serveBytes responds with the bytes of a value. accept has the Accept headers that it may follow.
func (p *params) serveBytes(w http.ResponseWriter, e *paxos.Entry, c bucket.Condition, convert conversion, accept []string) error {
	content, ok := binaryOf(e.Value)
	if !ok {
		err := p.account.format(len(e.Value), func() int {
			content, ok = convert(e)
			return len(content)
		})
		if err != nil {
			return err
		}
	}
	if !ok {
		return errNotBytes
	}
	contentType, err := p.account.contentType(accept, content)
	if err != nil {
		return err
	}
	proceed, err := checkRead(w, c, e.Rev)
	if proceed {
		w.Header().Set("Content-Type", contentType)
		w.Header().Set("Content-Length", strconv.Itoa(len(content)))
		w.Header().Set("Cache-Control", "no-store")
		writeString(w, content)
	}
	return err
}

// bytesOf returns a string in UTF-8, and any other list or tuple of bytes as those bytes.
func bytesOf(v paxos.Value) (string, bool) {
	decoded := integersOf(v)
	if text, ok := term.UTF8Text(decoded); ok {
		return text, true
	}
	switch t := decoded.(type) {
	case []byte:
		return string(t), true
	case string:
		return t, true
	case etf.Tuple:
		content := make([]byte, len(t))
		for i, element := range t {
			n, isByte := element.(int) // a larger integer has another type
			if !isByte {
				return "", false
			}
			content[i] = byte(n)
		}
		return string(content), true
	}
	return "", false
}

// writeString writes content without a copy of all of it.
func writeString(w io.Writer, content string) {
	buffer := make([]byte, min(len(content), bufferBytes))
	for content != "" {
		n := copy(buffer, content)
		if _, err := w.Write(buffer[:n]); err != nil {
			return // the client has disconnected
		}
		content = content[n:]
	}
}
