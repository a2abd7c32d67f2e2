package status

import (
	"sync/atomic"
	"time"
)

// The kinds of files that a node reloads.
const (
	AccessFile = "access" // The HTTP tokens and their rights.
	AllowFile  = "allow"  // The nodes that may connect.
	HTTPSFiles = "https"  // The HTTP server's own certificate, and its key.
	TLSFiles   = "tls"    // The certificate, its key and the trusted CAs.
)

// File is the result of the last read of a file that a node reloads.
type File struct {
	// Kind is one of the constants above.
	Kind string `etf:"kind" json:"kind"`
	// Rejected is why the node does not use all of the current content; "" if it does. It then uses
	// the valid lines of an access file or allow list, and the previous content of other files.
	Rejected string `etf:"rejected" json:"rejected"`
	// Age is how many milliseconds ago the read began. A later edit may not show in Rejected yet.
	Age int64 `etf:"age" json:"age"`
}

// LastRead keeps the result of the last read of a file. It is safe for concurrent use.
type LastRead struct{ result atomic.Pointer[readResult] }

type readResult struct {
	began time.Duration
	err   error
}

// Record stores the result of a read. began is a result of Monotonic.
func (l *LastRead) Record(began time.Duration, err error) { l.result.Store(&readResult{began, err}) }

// Report returns the result as one File of the given kind, or nil if no read was recorded.
func (l *LastRead) Report(kind string) []File {
	result := l.result.Load()
	if result == nil {
		return nil
	}
	f := File{Kind: kind, Age: (Monotonic() - result.began).Milliseconds()}
	if result.err != nil {
		f.Rejected = result.err.Error()
	}
	return []File{f}
}
