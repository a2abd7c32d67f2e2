package programs

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"
)

// Importing release 0.5 exposed the profiles on a program's own server. They cannot return without
// exposing those of the programs that were written for later releases.
func TestImportServesNoProfiles(t *testing.T) {
	_, pattern := http.DefaultServeMux.Handler(httptest.NewRequest(http.MethodGet, "/debug/pprof/", nil))
	require.Equal(t, release == "0.5", pattern != "")
}
