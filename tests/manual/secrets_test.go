package manual_test

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

var (
	// secretFlag matches a flag of paxoskv, erl, iex or kubectl with a secret as its value.
	secretFlag = regexp.MustCompile(`(--(former-)?cookie|--http-(write-)?token|-setcookie|--from-literal)[ =]+[^\s|]\S*`)
	// literalCookie matches Go code with a cookie that every reader knows.
	literalCookie = regexp.MustCompile(`(Cookies?\(|Cookie: +|StartNode\([^,\n]+, )"[^"]+"`)
)

// All local users can read a command line, and readers copy what the manual shows.
func TestManualPassesNoSecretAsFlagOrLiteral(t *testing.T) {
	checked := 0
	for _, name := range repositoryFiles(t) {
		isShipped := strings.HasPrefix(name, "examples/") || strings.HasPrefix(name, "deploy/") || path.Base(name) == "doc.go"
		isHistory := name == "CHANGELOG.md" || name == "docs/operating/upgrading.md"
		if !isShipped && path.Ext(name) != ".md" || isHistory || strings.HasSuffix(name, "_test.go") {
			continue
		}
		text, err := os.ReadFile(filepath.Join(root, name))
		require.NoError(t, err)
		for _, found := range append(secretFlag.FindAll(text, -1), literalCookie.FindAll(text, -1)...) {
			t.Errorf("%s has %q; use an environment variable or the cookie file", name, found)
		}
		checked++
	}
	require.Greater(t, checked, 50)
}
