package main

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/paxoskv/paxoskv/internal/base/progname"
)

// helpWidth is the width of help text, in columns.
const helpWidth = 80

var (
	// softBreak matches a line break inside a paragraph.
	softBreak = regexp.MustCompile(`(\S)\n(\S)`)
	// listIndent matches the indentation of a line and, in a list, the item's label.
	listIndent = regexp.MustCompile(`^ *(\S.*?  +)?`)
	// installedName matches the program's name in a help text, with the characters around it.
	installedName = regexp.MustCompile(`([\s"(])` + progname.Installed + `([\s:])`)
)

// printHelp prints the help of a command, with the name by which the program was called, and
// rewrapped to helpWidth.
func printHelp(c *cobra.Command, _ []string) {
	text := strings.TrimSpace(cmp.Or(c.Long, c.Short)) + statusesHelp[commandName(c)]
	text = installedName.ReplaceAllString(text, "${1}"+progname.Name+"${2}") + "\n\n" + c.UsageString()
	for line := range strings.Lines(softBreak.ReplaceAllString(text, "$1 $2")) {
		fmt.Fprint(c.OutOrStdout(), wrapLine(line))
	}
}

// wrapLine wraps a line at helpWidth, and aligns the continuation lines after its listIndent.
func wrapLine(line string) string {
	indent := len(listIndent.FindString(line))
	end := strings.LastIndex(line[:min(len(line), helpWidth+1)], " ")
	if len(line) <= helpWidth+1 || end <= indent {
		return line
	}
	return line[:end] + "\n" + wrapLine(strings.Repeat(" ", indent)+line[end+1:])
}
