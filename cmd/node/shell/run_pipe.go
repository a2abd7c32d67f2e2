package shell

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/paxoskv/paxoskv/cmd/node/config"
	"github.com/paxoskv/paxoskv/internal/base/typed"
)

// Pipe runs the lines of a script until EOF or until ctx is done. A command that is running at that
// moment still prints its result. A read may be in flight when Pipe returns, so do not use in
// afterwards.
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

// runLine runs one line of a script. It also logs usage errors, because scripts often ignore the
// output that reports them.
func (s *Shell) runLine(ctx context.Context, number int, line string, out io.Writer) error {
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
	case err != nil && s.StopOnError:
		return fmt.Errorf("%w, so the remaining lines were skipped: line %d: %w", ErrScript, number, err)
	case errors.Is(err, config.ErrUsage):
		fmt.Fprintf(s.Logs, "shell: line %d is not a valid command and was skipped; see its output for the cause\n", number)
	}
	return nil
}
