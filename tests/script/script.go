package script

import (
	"fmt"
	"strings"
)

const indent = "    "

// Run executes a scenario and returns its text with the actual outcomes. If a command fails, the
// error names its line.
func Run(text string) (string, error) {
	var l interpreter
	l.reset()
	var out strings.Builder
	for i, line := range strings.Split(strings.TrimRight(text, "\n"), "\n") {
		if strings.HasPrefix(line, indent) {
			continue
		}
		fmt.Fprintln(&out, line)
		if strings.TrimSpace(line) == "" || strings.HasPrefix(line, "#") {
			continue
		}
		l.transcript = nil
		if err := l.command(line); err != nil {
			return out.String(), fmt.Errorf("line %d, %q: %w", i+1, line, err)
		}
		for _, s := range l.transcript {
			fmt.Fprintln(&out, indent+s)
		}
	}
	return out.String(), nil
}
