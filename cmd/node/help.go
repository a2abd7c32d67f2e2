package main

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
)

// helpWidth is how wide most terminals are.
const helpWidth = 80

var (
	// softBreak matches where a line of a paragraph ends.
	softBreak = regexp.MustCompile(`(\S)\n(\S)`)
	// listIndent matches a line of a list up to what it says of the item.
	listIndent = regexp.MustCompile(`^ *(\S.*?  +)?`)
)

// printHelp prints the help text of a command.
func printHelp(c *cobra.Command, _ []string) {
	text := strings.TrimSpace(cmp.Or(c.Long, c.Short)) + statusesHelp[c.Name()] + "\n\n" + c.UsageString()
	for line := range strings.Lines(softBreak.ReplaceAllString(text, "$1 $2")) {
		fmt.Fprint(c.OutOrStdout(), wrapLine(line))
	}
}

// wrapLine breaks a line that is too wide.
func wrapLine(line string) string {
	indent := len(listIndent.FindString(line))
	end := strings.LastIndex(line[:min(len(line), helpWidth+1)], " ")
	if len(line) <= helpWidth+1 || end <= indent {
		return line
	}
	return line[:end] + "\n" + wrapLine(strings.Repeat(" ", indent)+line[end+1:])
}
