package main

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestLinkOfLocalReadsKeys(t *testing.T) {
	t.Parallel()
	accessFile := filepath.Join(t.TempDir(), "access")
	require.NoError(t, os.WriteFile(accessFile, nil, 0o600))
	for flag, ofMetrics := range map[string]int{"--size=1": http.StatusOK, "--http-access-file=" + accessFile: http.StatusUnauthorized} {
		cmd := program(t, "local", "--nodes", "1", "--no-shell", "--log-level", "error", flag)
		output := lines(t, cmd, cmd.StderrPipe)
		require.True(t, output.Scan())
		site, token, hasToken := strings.Cut(strings.TrimPrefix(output.Text(), "status page: "), "/#token=")
		require.True(t, hasToken, output.Text())
		get := func(path, token string) int {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodGet, site+path, nil)
			require.NoError(t, err)
			r.Header.Set("Authorization", "Bearer "+token)
			response, err := http.DefaultClient.Do(r)
			require.NoError(t, err)
			require.NoError(t, response.Body.Close())
			return response.StatusCode
		}
		require.Equal(t, http.StatusOK, get("/", ""))
		require.Equal(t, http.StatusOK, get("/main.js", ""))
		require.Equal(t, ofMetrics, get("/metrics", ""))
		require.Equal(t, http.StatusUnauthorized, get("/list", ""))
		require.Equal(t, http.StatusOK, get("/list", token))
		require.NoError(t, cmd.Process.Signal(syscall.SIGTERM))
		require.NoError(t, wait(t, cmd))
	}
}
