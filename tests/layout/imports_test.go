package layout_test

import (
	"os/exec"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// globalRegistrars has the packages through which an import adds routes to http.DefaultServeMux or
// flags to the program, each with its importers that docs/operating/security.md lists.
var globalRegistrars = map[string][]string{
	"net/http/pprof":         nil,
	"golang.org/x/net/trace": nil,
	"expvar":                 {"github.com/prometheus/client_golang/prometheus", "github.com/paxoskv/paxoskv/internal/serve/web/metrics"},
	"flag":                   {"github.com/ergo-services/ergo/lib"},
}

func TestImportOfLibraryAddsNoRouteOrFlag(t *testing.T) {
	args := []string{"list", "-deps", "-f", `{{.ImportPath}} {{join .Imports " "}}`}
	for _, file := range productionFiles(t) {
		dir := path.Dir(file)
		if !slices.Contains(args, "./"+dir) && !strings.HasPrefix(dir, "cmd/") {
			args = append(args, "./"+dir)
		}
	}
	out, err := exec.Command("go", args...).Output()
	require.NoError(t, err)
	importers := make(map[string][]string)
	for line := range strings.Lines(string(out)) {
		packages := strings.Fields(line)
		for _, imported := range packages[1:] {
			importers[imported] = append(importers[imported], packages[0])
		}
	}
	for registrar, known := range globalRegistrars {
		require.Equal(t, known, importers[registrar], "the importers of %s", registrar)
	}
}
