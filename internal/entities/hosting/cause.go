package hosting

import (
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"
)

// longCallback is the cause of a request's error: {long_callback, Method, AgeMs}.
type longCallback struct {
	method string
	age    time.Duration
}

const longCallbackTag = etf.Atom("long_callback")

// mayHaveCause reports whether a long callback can lead to the verdict.
func (v verdict) mayHaveCause() bool { return v == unavailable || v == busy || v == indeterminate }

func (c *longCallback) term() etf.Term {
	return etf.Tuple{longCallbackTag, []byte(c.method), c.age.Milliseconds()}
}

// parseCause returns nil for a cause that it does not know.
func parseCause(cause any) *longCallback {
	parts := elements(cause, 3)
	if len(parts) != 3 || atom(parts[0]) != longCallbackTag {
		return nil
	}
	method, _ := as[[]byte](parts[1])
	ms, _ := natural(parts[2])
	return &longCallback{method: string(method), age: time.Duration(ms) * time.Millisecond}
}

// blockedError is the error of a verdict with a cause.
type blockedError struct {
	verdict verdict
	cause   *longCallback
}

func (e blockedError) Unwrap() error { return errorOf[e.verdict] }

func (e blockedError) Error() string {
	result := e.Unwrap().Error()
	if e.verdict == unavailable { // its usual text suggests that there is no host
		result = "the request was not delivered"
	}
	return fmt.Sprintf("%s: the entity's callback %q has been running for %v; check what it waits for", result, e.cause.method, e.cause.age)
}
