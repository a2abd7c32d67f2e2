package shell

import (
	"context"
	"errors"
	"io"
	"strings"
)

// Shell passes each input line to Run. It skips blank lines and comments, which begin with % or #.
type Shell struct {
	Prompt, Greeting string // Shown only on a terminal.
	// Logs receives log output, which a terminal shows above the line being edited.
	Logs *Logs

	// Run executes a line and writes the result to out. It returns ErrEnd to exit the shell. Run
	// must write any other error to out itself; the shell does not print it.
	Run func(ctx context.Context, line string, out io.Writer) error
	// Complete returns the completions of the last word of line.
	Complete func(line string) []string
}

var (
	// ErrEnd is returned by Shell.Run to exit the shell.
	ErrEnd = errors.New("the shell is exiting")
	// ErrScript is returned by Pipe when a line fails, unless that line begins with -.
	ErrScript = errors.New("a command of the script failed")
)

// cutMayFail removes the - that lets a script continue after a failure of the line, as in make.
func cutMayFail(line string) (command string, mayFail bool) {
	if command, mayFail = strings.CutPrefix(strings.TrimLeft(line, " \t"), "-"); mayFail {
		return command, true
	}
	return line, false
}

func isBlank(line string) bool {
	line = strings.TrimSpace(line)
	return line == "" || line[0] == '%' || line[0] == '#'
}
