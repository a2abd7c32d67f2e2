// Package markdown reads the tables and the code of a page, for tests that check the manual against
// the product.
package markdown

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Page is a Markdown file. Its methods fail the test if the page lacks what they look for.
type Page struct {
	t          testing.TB
	path, text string
}

// Read reads a page.
func Read(t testing.TB, path string) Page {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	return Page{t, path, string(text)}
}

// Row has the cells of a table row, by the heading of their column.
type Row map[string]string

// Table returns the rows of the first table in the second-level section with this heading.
func (p Page) Table(heading string) []Row {
	p.t.Helper()
	return p.rows(heading, tablePattern.FindString(p.section(heading)))
}

// Tables returns the rows of all tables in the second-level sections with this heading, including
// their subsections. At least one of the pages must have such a table.
func Tables(t testing.TB, heading string, pages ...Page) (rows []Row) {
	t.Helper()
	for _, p := range pages {
		for _, table := range tablePattern.FindAllString(p.section(heading), -1) {
			rows = append(rows, p.rows(heading, table)...)
		}
	}
	require.NotEmpty(t, rows, "no page has a table under %q", heading)
	return rows
}

func (p Page) section(heading string) string {
	_, section, _ := strings.Cut(p.text, "\n## "+heading+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	return section
}

func (p Page) rows(heading, table string) (rows []Row) {
	p.t.Helper()
	lines := strings.Split(strings.TrimSpace(table), "\n")
	require.Greater(p.t, len(lines), 2, "%s has no table under %q", p.path, heading)
	columns := cells(lines[0])
	for _, line := range lines[2:] {
		row, values := make(Row), cells(line)
		require.Len(p.t, values, len(columns), "%s: %s", p.path, line)
		for i, column := range columns {
			row[column] = values[i]
		}
		rows = append(rows, row)
	}
	return rows
}

func cells(line string) []string {
	all := strings.Split(line[1:len(line)-1], "|")
	for i := range all {
		all[i] = strings.TrimSpace(all[i])
	}
	return all
}

// Block returns the first fenced code block in a language.
func (p Page) Block(language string) string {
	p.t.Helper()
	_, rest, _ := strings.Cut(p.text, "```"+language+"\n")
	code, _, found := strings.Cut(rest, "```")
	require.True(p.t, found, "%s has no %s block", p.path, language)
	return code
}

// Blocks returns the fenced code blocks in a language under a heading.
func (p Page) Blocks(heading, language string) (blocks []string) {
	for _, rest := range strings.Split(p.section(heading), "```"+language+"\n")[1:] {
		code, _, _ := strings.Cut(rest, "```")
		blocks = append(blocks, code)
	}
	return blocks
}

// Code returns the code spans of a text, without its fenced blocks.
func Code(text string) (spans []string) {
	for _, match := range spanPattern.FindAllStringSubmatch(fencePattern.ReplaceAllString(text, ""), -1) {
		spans = append(spans, match[1])
	}
	return spans
}

var (
	tablePattern = regexp.MustCompile(`(?m)(^\|.*\|\n)+`)
	fencePattern = regexp.MustCompile("(?s)```.*?```")
	spanPattern  = regexp.MustCompile("`([^`]+)`")
)
