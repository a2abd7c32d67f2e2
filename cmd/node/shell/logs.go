package shell

import (
	"bytes"
	"io"
	"sync"
)

// Logs is a writer for log output. While a terminal is open, it prints above the line being edited;
// otherwise it writes to the original writer. It buffers partial lines, so that it always writes
// whole lines.
type Logs struct {
	mu      sync.Mutex
	to      io.Writer
	partial []byte
}

// NewLogs returns a Logs that writes to w, or nowhere when w is nil.
func NewLogs(w io.Writer) *Logs {
	if w == nil {
		w = io.Discard
	}
	return &Logs{to: w}
}

// Write implements io.Writer. It buffers a partial line until its newline arrives.
func (l *Logs) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.partial = append(l.partial, p...)
	end := bytes.LastIndexByte(l.partial, '\n') + 1
	if end == 0 {
		return len(p), nil
	}
	_, err := l.to.Write(l.partial[:end])
	l.partial = append(l.partial[:0], l.partial[end:]...)
	return len(p), err
}

// redirect sends the lines to w until the returned function is called.
func (l *Logs) redirect(w io.Writer) (restore func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	before := l.to
	l.to = w
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		l.to = before
	}
}
