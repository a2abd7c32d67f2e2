package shell

import (
	"bufio"
	"context"
	"errors"
	"io"
	"strings"
)

// MaxLine is the maximum length of a script line, in bytes. A longer line is truncated to a length
// that still exceeds MaxLine, so that Shell.Run can reject it.
const MaxLine = 1 << 20

// inputLine is one line of input. The last line carries the read error or io.EOF.
type inputLine struct {
	text string
	err  error
}

// readLines returns a channel of the lines of in. It stops reading on an error, at EOF, or when ctx
// is done.
func readLines(ctx context.Context, in io.Reader) <-chan inputLine {
	out := make(chan inputLine)
	go func() {
		r := bufio.NewReader(in)
		for line := (inputLine{}); line.err == nil; {
			line.text, line.err = readLine(r)
			select {
			case out <- line:
			case <-ctx.Done():
				return
			}
		}
	}()
	return out
}

// readLine reads one line and strips its terminator.
func readLine(r *bufio.Reader) (string, error) {
	var b strings.Builder
	for {
		part, err := r.ReadSlice('\n')
		if b.Len() <= MaxLine {
			b.Write(part)
		}
		if !errors.Is(err, bufio.ErrBufferFull) {
			return strings.TrimRight(b.String(), "\r\n"), err
		}
	}
}
