package preload

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/overlay"
	"github.com/paxoskv/paxoskv/tests/support/repo"
)

// Edits returns the edits with which the nodes must be built. They add the bandwidth limit, and a
// route that lists what a node stores.
func Edits(t testing.TB) []overlay.Edit {
	const imports = "import (\n"
	return append(RouteEdits(t), []overlay.Edit{
		{File: "dist/internal/throttle/throttle.go", New: source(t, "throttle/throttle.go")},
		{File: "dist/serve.go", Old: imports, New: imports + `"github.com/paxoskv/paxoskv/dist/internal/throttle"` + "\n"},
		{File: "dist/serve.go", Old: "reader(c.conn)", New: "throttle.Wrap(reader(c.conn))"},
	}...)
}

// RouteEdits are the edits that a node needs without a limit on its bandwidth.
func RouteEdits(t testing.TB) []overlay.Edit {
	const routes = "	s.serveAll(s, o)\n"
	return []overlay.Edit{
		{File: "internal/serve/web/chaosstored.go", New: source(t, "preload/testdata/stored.go")},
		{File: "internal/serve/web/web.go", Old: routes, New: routes + `s.mux.HandleFunc("GET /stored/{bucket}", s.serveStored)` + "\n"},
	}
}

func source(t testing.TB, file string) string {
	text, err := os.ReadFile(repo.Path("tests/chaos/internal/" + file))
	require.NoError(t, err)
	return string(text)
}
