package shell

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/typed"
)

// Pipe runs the lines of a script until EOF, until one fails, or until ctx is done. A command that
// is running at that moment still prints its result. A read may be in flight when Pipe returns, so
// do not use in afterwards.
func (s *Shell) Pipe(ctx context.Context, in io.Reader, out io.Writer) error {
	lines := readLines(ctx, typed.Reader(in))
	for number := 1; ; {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case line := <-lines:
			last := errors.Is(line.err, io.EOF) // the last line may lack a newline
			if line.err != nil && !last {
				return fmt.Errorf("shell: %w", line.err)
			}
			for text := range strings.SplitSeq(line.text, "\r") { // classic Mac OS line endings
				if err := s.runLine(ctx, number, text, out); errors.Is(err, ErrEnd) {
					return nil
				} else if err != nil {
					return err
				}
				number++
			}
			if last {
				return nil
			}
		}
	}
}

// runLine runs one line of a script, and returns ErrScript if it fails although it must not.
func (s *Shell) runLine(ctx context.Context, number int, line string, out io.Writer) error {
	line, mayFail := cutMayFail(line)
	if isBlank(line) {
		return nil
	}
	answer := bufio.NewWriter(out)
	err := s.Run(ctx, line, answer)
	if failed := answer.Flush(); failed != nil {
		return fmt.Errorf("shell: %w", failed)
	}
	switch {
	case errors.Is(err, ErrEnd):
		return err
	case err != nil && !mayFail:
		return fmt.Errorf("%w, so the remaining lines were skipped: line %d: %w; if that line may fail, begin it with -",
			ErrScript, number, err)
	}
	return nil
}
