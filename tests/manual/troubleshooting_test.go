package manual_test

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	// firstCell matches the first cell of a table row that starts with a quotation.
	firstCell = regexp.MustCompile("(?m)^\\| (`.*?`) \\| ")
	quotation = regexp.MustCompile("`([^`]+)`")
	// stringLiteral matches an interpreted string of Go.
	stringLiteral = regexp.MustCompile(`"(?:[^"\\\n]|\\.)*"`)
)

// A reworded log message must not leave its old text in the index. Package doctor checks the index
// of findings.
func TestIndexedLogMessagesExist(t *testing.T) {
	var literals strings.Builder
	require.NoError(t, filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && (d.Name() == ".git" || d.Name() == "tests" || d.Name() == "bench" || d.Name() == "doctor") {
			return filepath.SkipDir
		}
		if !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
			return nil
		}
		source, err := os.ReadFile(path)
		literals.WriteString(strings.Join(stringLiteral.FindAllString(string(source), -1), "\n"))
		return err
	}))
	index := pages(t)["docs/reference/log-messages.md"]
	rows := firstCell.FindAllStringSubmatch(index, -1)
	require.NotEmpty(t, rows)
	for _, row := range rows {
		for _, message := range quotation.FindAllStringSubmatch(row[1], -1) {
			if !strings.Contains(literals.String(), message[1]) {
				t.Errorf("no string in the source contains %q", message[1])
			}
		}
	}
}
