package api_test

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// metricsOf returns the current metrics of a store.
func metricsOf(kv *paxoskv.Store) string {
	response := httptest.NewRecorder()
	kv.Handler().ServeHTTP(response, httptest.NewRequest(http.MethodGet, "/metrics", nil))
	return response.Body.String()
}

func TestStartOfStandbyReturnsWithTheData(t *testing.T) {
	first := startAlone(t, "first@127.0.0.1", paxoskv.InMemory(), paxoskv.Standby())
	for key := range 100 {
		_, err := first.Put(apptest.Context(t), key, "value")
		require.NoError(t, err)
	}

	standby := startAlone(t, "standby@127.0.0.1", paxoskv.InMemory(), paxoskv.Standby(), paxoskv.NoBootstrap(), paxoskv.Join("first@127.0.0.1"))
	metrics := metricsOf(standby)
	for _, line := range []string{"keys 100", "copied_entries_total 100", "has_seat 0", `role{role="standby"} 1`} {
		require.Contains(t, metrics, "paxoskv_"+line+"\n")
	}
	awaitPage(t, standby, "/readyz?verbose", http.StatusOK, "[+] data")
}

func TestStandbyThatRestartsAsMemberIsReady(t *testing.T) {
	dir := t.TempDir()
	for range 2 {
		kv := startAlone(t, "restarted@127.0.0.1", paxoskv.Standby(), paxoskv.DataDir(dir))
		awaitPage(t, kv, "/readyz?verbose", http.StatusOK, "[+] data")
		require.NoError(t, kv.Close())
	}
}

func TestSeatlessNodeIsReadyAndTakesNoSeat(t *testing.T) {
	member := startAlone(t, "member@127.0.0.1", paxoskv.InMemory())
	seatless := startAlone(t, "seatless@127.0.0.1", paxoskv.NoSeat(), paxoskv.Join("member@127.0.0.1"))
	awaitPage(t, seatless, "/readyz?verbose", http.StatusOK, "takes no seat")
	require.ErrorIs(t, member.Resize(apptest.Context(t), 2), paxoskv.ErrRefused)
}

func TestStartRefusesStandbyWithoutSeat(t *testing.T) {
	_, err := paxoskv.Start(apptest.Context(t), "both@127.0.0.1", paxoskv.Cookie("secret"), paxoskv.Standby(), paxoskv.NoSeat())
	require.ErrorIs(t, err, paxoskv.ErrRefused)
	require.ErrorContains(t, err, "NoSeat")
}

func TestRoleOfApplication(t *testing.T) {
	t.Parallel()
	for role, o := range map[string]app.Options{
		"standby": {InMemory: true, Standby: true}, "seatless": {NoSeat: true}, "ordinary": {InMemory: true},
	} {
		kv, err := paxoskv.Of(apptest.Node(t, app.New(o)))
		require.NoError(t, err)
		awaitPage(t, kv, "/metrics", http.StatusOK, `paxoskv_role{role="`+role+`"} 1`)
	}
}
