package report

import (
	"fmt"
	"strings"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// sessionLabel precedes the ID of an HTTP session. The result is no Erlang term.
const sessionLabel = "session "

// FormatKey is FormatTerm, except that it shows the key of an HTTP session as "session ID".
func FormatKey(key []byte) (text string, whole bool) {
	if id, isSession := coord.SessionIDOf(key); isSession {
		return sessionLabel + id, true
	}
	return FormatTerm(key)
}

// ParseSession returns the key of the session that FormatKey shows as a text, and whether it has
// that form.
func ParseSession(text string) (key any, ok bool) {
	id, ok := strings.CutPrefix(text, sessionLabel)
	return coord.SessionKey(id), ok
}

// FormatValue is FormatTerm for the value of a key's entry, except that it describes a session.
func FormatValue(key []byte, e *paxos.Entry) (text string) {
	if id, isSession := coord.SessionIDOf(key); isSession {
		s := coord.DescribeSession(id, e)
		text, _ = Truncate(fmt.Sprintf("token %s, TTL %v", s.TokenName, s.TTL))
	} else {
		text, _ = FormatTerm([]byte(e.Value))
	}
	return text
}
