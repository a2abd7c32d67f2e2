package layout_test

import (
	"os"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// Each release of OTP or Elixir adds warnings, and these must not break the builds of users.
func TestOnlyCITreatsWarningsAsErrors(t *testing.T) {
	option := regexp.MustCompile(`warnings[_-]as[_-]errors|-Werror`)
	for _, file := range sourceFiles(t) {
		if strings.HasPrefix(file, ".ci/") || strings.HasPrefix(file, "tests/") || path.Ext(file) == ".go" {
			continue
		}
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		if found := option.Find(text); found != nil {
			t.Errorf("%s has the option %s; only .ci and the tests may set it", file, found)
		}
	}
}
