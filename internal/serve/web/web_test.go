package web_test

import (
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	_ "net/http/pprof" // as in the command
	"net/url"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/node"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/testutil/promlint"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/app"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/serve/web/metrics"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// site is the handler of a node.
type site struct {
	t testing.TB
	http.Handler
}

func serve(t testing.TB, n node.Node) site {
	return site{t, web.Handler(bucket.Any(n.Name()), web.Options{OwnAuthentication: true})}
}

// get returns the status and the body of a response.
func (s site) get(path string) (int, string) {
	w := httptest.NewRecorder()
	s.ServeHTTP(w, httptest.NewRequest(http.MethodGet, path, nil))
	return w.Code, w.Body.String()
}

// fits requires a response to match the OpenAPI schema.
func (s site) fits(path, schema string) string {
	s.t.Helper()
	_, body := s.get(path)
	requireFits(s.t, object{"$ref": "#/components/schemas/" + schema}, body)
	return body
}

func TestEndpointsExplainMissingQuorum(t *testing.T) {
	t.Parallel()
	s := serve(t, apptest.Node(t, app.New(app.Options{Size: 3, InMemory: true})))
	code, body := s.get("/readyz")
	require.Equal(t, []any{http.StatusServiceUnavailable, "failed: quorum, seat; add ?verbose for details\n"}, []any{code, body})
	code, body = s.get("/readyz?verbose")
	require.Equal(t, http.StatusServiceUnavailable, code)
	require.Regexp(t, `\[-\] quorum: 1 of 3 .*bootstrap needs 2.*more nodes`, body)
	code, body = s.get("/livez")
	require.Equal(t, []any{http.StatusOK, "ok\n"}, []any{code, body})
	_, body = s.get("/metrics")
	require.Contains(t, body, "\npaxoskv_has_quorum 0\n")
	require.Contains(t, s.fits("/v1/cluster", "Cluster"), `"reason":"1 of 3 nodes`)
	s.fits("/v1/status", "Status")
}

func TestStatusOfWaitingJoinerFitsReleasedSchema(t *testing.T) {
	t.Parallel()
	serve(t, apptest.Node(t, app.New(app.Options{InMemory: true, NoBootstrap: true}))).fits("/v1/status", "Status")
}

func TestCauseOfFailedStoreNeedsToken(t *testing.T) {
	t.Parallel()
	store := buckettest.Alone(t, driver.Options{}).Store
	reader, stranger := site{t, web.Handler(store, web.Options{OwnAuthentication: true})}, site{t, web.Handler(store, web.Options{})}
	store.Driver.Fail(errors.New(`invalid record of "hidden"`))
	for _, path := range []string{"/livez?verbose", "/readyz?verbose", "/v1/status"} {
		expect.Eventually(t, "the cause in "+path, func() (bool, any) {
			_, body := reader.get(path)
			return strings.Contains(body, "hidden"), body
		})
	}
	for _, path := range []string{"/livez?verbose", "/readyz?verbose", "/v1/status", "/v1/cluster", "/metrics"} {
		_, body := stranger.get(path)
		require.NotContains(t, body, "hidden", path)
	}
}

func TestEndpointsReportHealthyNode(t *testing.T) {
	s := serve(t, apptest.Store(t))
	code, body := s.get("/readyz")
	require.Equal(t, []any{http.StatusOK, "ok\n"}, []any{code, body})
	_, body = s.get("/readyz?verbose")
	for _, check := range []string{"store", "buckets", "quorum", "seat", "merged"} {
		require.Contains(t, body, "[+] "+check+": ")
	}
	require.Contains(t, s.fits("/v1/cluster", "Cluster"), `"reason":""`)
	s.fits("/v1/status", "Status")
	_, body = s.get("/v1/openapi.json")
	var served object
	require.NoError(t, json.Unmarshal([]byte(body), &served))
	require.Equal(t, readDescription(), served)

	_, err := paxoskv.Put(apptest.Context(t), "k", 1)
	require.NoError(t, err)
	_, body = s.get("/metrics")
	for _, line := range []string{
		"paxoskv_has_quorum 1", "paxoskv_is_voting 1", "paxoskv_members_connected 1", "paxoskv_keys 1", "paxoskv_records 1",
		`paxoskv_requests_total{operation="put"} 1`, "paxoskv_put_duration_seconds_count 1",
	} {
		require.Contains(t, body, "\n"+line+"\n")
	}
}

// The names follow Prometheus conventions, and a program can add the metrics to its own registry.
func TestMetricsPassLintAndRegister(t *testing.T) {
	n := apptest.Store(t)
	r := prometheus.NewPedanticRegistry()
	rejected, err := metrics.Register(r, web.MetricsOf(bucket.Any(n.Name())))
	require.NoError(t, err)
	require.Empty(t, rejected)
	families, err := r.Gather()
	require.NoError(t, err)
	problems, err := promlint.NewWithMetricFamilies(families).Lint()
	require.NoError(t, err)
	require.Empty(t, problems)
}

func TestPprofIsOptIn(t *testing.T) {
	n := apptest.Store(t)
	code, _ := serve(t, n).get("/debug/pprof/heap")
	require.Equal(t, http.StatusNotFound, code)
	profiled := site{t, web.Handler(bucket.Any(n.Name()), web.Options{Profiles: http.DefaultServeMux, OwnAuthentication: true})}
	code, _ = profiled.get("/debug/pprof/heap")
	require.Equal(t, http.StatusOK, code)
	for _, path := range []string{"/debug/pprof/cmdline", "/debug/pprof/%63mdline", "/debug/pprof%2Fcmdline"} {
		code, _ = profiled.get(path)
		require.Equal(t, http.StatusNotFound, code, path)
	}
	code, _ = profiled.get("/debug/vars")
	require.Equal(t, http.StatusNotFound, code, "the other routes of the default mux")
}

func TestKeyEndpointReturnsTermsAsText(t *testing.T) {
	n := apptest.Store(t)
	s := serve(t, n)
	ask := func(key string) string { return s.fits("/v1/key?key="+url.QueryEscape(key), "Key") }
	require.Contains(t, ask("nothing"), `"found":false`)
	ctx := apptest.Context(t)
	owner := apptest.Spawn(t, n)
	hostile := `</script><script>alert(1)</script>` + "\x00\u2028\"'\\"
	e, err := paxoskv.Put(ctx, hostile, hostile, paxoskv.TiedToPID(owner.Self()))
	require.NoError(t, err)
	answer := ask(term.Format(hostile))
	require.NotContains(t, answer, "<")
	var got struct {
		Key, Value, Rev string
		Ties            []string
		Members         []struct{ Node, State, Rev, Ties string }
	}
	require.NoError(t, json.Unmarshal([]byte(answer), &got))
	for _, text := range []string{got.Key, got.Value} {
		back, err := term.Parse(text)
		require.NoError(t, err)
		require.Equal(t, hostile, back)
	}
	require.Equal(t, e.Rev.String(), got.Rev)
	require.Len(t, got.Ties, 1)
	require.Contains(t, got.Ties[0], "process ")
	require.Equal(t, []struct{ Node, State, Rev, Ties string }{{n.Name(), "live", e.Rev.String(), "holds"}}, got.Members)

	for path, status := range map[string]int{
		"/v1/key": http.StatusBadRequest, "/v1/key?key={a": http.StatusBadRequest,
		"/v1/key?key=" + strings.Repeat("[", 2000): http.StatusBadRequest,
		"/v1/key?key=a&bucket=none":                http.StatusNotFound,
	} {
		code, _ := s.get(path)
		require.Equal(t, status, code, path)
		s.fits(path, "Error")
	}
}
