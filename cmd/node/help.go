package main

import (
	"cmp"
	"fmt"
	"regexp"
	"strings"

	"github.com/spf13/cobra"
)

// columns is how wide most terminals are.
const columns = 80

var (
	// within matches where a line of a paragraph ends.
	within = regexp.MustCompile(`(\S)\n(\S)`)
	// item matches a line of a list up to what it says of the item.
	item = regexp.MustCompile(`^ *(\S.*?  +)?`)
)

// help prints the help text of a command.
func help(c *cobra.Command, _ []string) {
	text := strings.TrimSpace(cmp.Or(c.Long, c.Short)) + statusesHelp[c.Name()] + "\n\n" + c.UsageString()
	for line := range strings.Lines(within.ReplaceAllString(text, "$1 $2")) {
		fmt.Fprint(c.OutOrStdout(), fold(line))
	}
}

// fold breaks a line that is too wide.
func fold(line string) string {
	indent := len(item.FindString(line))
	end := strings.LastIndex(line[:min(len(line), columns+1)], " ")
	if len(line) <= columns+1 || end <= indent {
		return line
	}
	return line[:end] + "\n" + fold(strings.Repeat(" ", indent)+line[end+1:])
}
