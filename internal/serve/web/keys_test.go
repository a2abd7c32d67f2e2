package web_test

import (
	"encoding/json"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

func TestKeysPagesReturnEachKeyOnce(t *testing.T) {
	s := serve(t, apptest.Store(t))
	ctx := apptest.Context(t)
	for n := range 100 {
		_, err := paxoskv.Put(ctx, n, "<v>", paxoskv.Until(time.Now().Add(time.Hour)))
		require.NoError(t, err)
	}
	seen, pages := make(map[string]bool), 0
	for after := ""; pages == 0 || after != ""; pages++ {
		var page struct {
			Keys []struct{ Key, Value, Rev string }
			Next string
		}
		require.NoError(t, json.Unmarshal([]byte(s.fits("/v1/keys?limit=7&after="+after, "Keys")), &page))
		require.LessOrEqual(t, len(page.Keys), 7)
		for _, k := range page.Keys {
			require.False(t, seen[k.Key], k.Key)
			seen[k.Key] = true
			require.Equal(t, `"<v>"`, k.Value)
			require.NotEmpty(t, k.Rev)
		}
		after = page.Next
	}
	require.Len(t, seen, 100)
	require.GreaterOrEqual(t, pages, 100/7)
	_, metrics := s.get("/metrics")
	require.Contains(t, metrics, "\npaxoskv_memory_answers_total 0\n", "who lists keys makes no request for each")
	for path, status := range map[string]int{
		"/v1/keys?limit=0": http.StatusBadRequest, "/v1/keys?limit=4001": http.StatusBadRequest,
		"/v1/keys?after=$": http.StatusBadRequest, "/v1/keys?after=eHh4eA": http.StatusBadRequest,
		"/v1/keys?bucket=none": http.StatusNotFound,
	} {
		code, _ := s.get(path)
		require.Equal(t, status, code, path)
		s.fits(path, "Error")
	}
}
