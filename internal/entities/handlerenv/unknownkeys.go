package handlerenv

import (
	"log/slog"
	"slices"
	"sync"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// maxLoggedKeys is how many unknown keys of one handler are logged. It is below the number that one
// request records, so that a single request can show that there are more.
const maxLoggedKeys = termfmt.MaxUnknownKeys / 2

// UnknownKeyLog logs the keys in requests for which the type of the handler has no field. Callers
// choose those keys, so it logs each one once, and only the first ones of each handler. The zero
// value is ready, and safe for concurrent use.
type UnknownKeyLog struct {
	mu sync.Mutex
	// seen has the logged names, and then the first one beyond the limit.
	seen map[handlerName][]string
}

type handlerName struct {
	kind    string
	request etf.Atom
}

// Report logs the keys that are new for a handler.
func (l *UnknownKeyLog) Report(logger func() *slog.Logger, kind string, request etf.Atom, keys []termfmt.UnknownKey) {
	for _, key := range keys {
		switch position := l.add(handlerName{kind, request}, key.Name); {
		case position > maxLoggedKeys:
			logger().Warn("requests have further unknown keys, which are not logged", "request", request, "limit", maxLoggedKeys)
		case position > 0:
			logger().Warn("request has an unknown key, which its handler ignores", "request", request, "key", key.Name, "type", key.Struct.String(),
				"hint", "correct the caller's spelling or the field's etf tag; a newer caller may also send it during a deploy")
		}
	}
}

// add returns the position of a name among those of its handler, from 1, or 0 if it needs no line.
func (l *UnknownKeyLog) add(h handlerName, name string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.seen[h]) > maxLoggedKeys || slices.Contains(l.seen[h], name) {
		return 0
	}
	if l.seen == nil {
		l.seen = make(map[handlerName][]string)
	}
	l.seen[h] = append(l.seen[h], name)
	return len(l.seen[h])
}
