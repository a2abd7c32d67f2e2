package layout_test

import (
	"os"
	"testing"

	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// TestMain changes to the root of the repository, to which the paths in these tests and in their
// messages are relative.
func TestMain(m *testing.M) {
	if err := os.Chdir(repo.Path(".")); err != nil {
		panic(err)
	}
	m.Run()
}
