package manual_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// On the page about problems with entities, every quotation of several words is a message of a Go
// or BEAM host.
func TestQuotedMessagesOfEntitiesExist(t *testing.T) {
	var literals []string
	for _, pattern := range []string{
		"entity/*.go", "internal/entities/hosting/*.go", "internal/store/entitykey/*.go", "term/errors.go",
		"term/into_argument.go", "internal/entities/statemerge/*.go",
		"clients/erlang/paxos_kv/src/*.erl",
	} {
		files, err := filepath.Glob(filepath.Join(root, pattern))
		require.NoError(t, err)
		for _, file := range files {
			source, err := os.ReadFile(file)
			require.NoError(t, err)
			if !strings.HasSuffix(file, "_test.go") {
				literals = append(literals, stringLiteral.FindAllString(string(source), -1)...)
			}
		}
	}
	messages := strings.Join(literals, "\n")
	page := pages(t)["docs/operating/entity-problems.md"]
	quotations := quotation.FindAllStringSubmatch(fence.ReplaceAllString(page, ""), -1)
	require.NotEmpty(t, quotations)
	for _, quoted := range quotations {
		if strings.Contains(quoted[1], " ") {
			assert.True(t, strings.Contains(messages, quoted[1]), "no string in the source contains %q", quoted[1])
		}
	}
}
