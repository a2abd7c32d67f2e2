package local

import (
	"bytes"
	"io"
	"sync"
)

// output forwards a node's output with a prefix on each line, and detects the Ready line.
type output struct {
	prefix    string
	to        io.Writer
	readyOnce sync.Once
	ready     chan struct{} // Closed when the node is ready.
}

// Write expects whole lines. It never returns an error, because that would close the node's output.
func (o *output) Write(lines []byte) (int, error) {
	for line := range bytes.Lines(lines) {
		if string(line) == Ready+"\n" {
			o.readyOnce.Do(func() { close(o.ready) })
			continue
		}
		_, _ = o.to.Write(append([]byte(o.prefix), line...))
	}
	return len(lines), nil
}
