package manual_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// This file runs the manual's configurations of nginx and Prometheus with those programs.

// startTool runs a program of .ci/tools until the test ends.
func startTool(t *testing.T, name string, args ...string) {
	p, err := spawn.Start(spawn.Main(), &spawn.Logs{}, tool(t, name), args, nil)
	require.NoError(t, err)
	t.Cleanup(func() {
		p.Kill()
		if log := p.Log(); t.Failed() {
			t.Logf("%s:\n%s", name, log[max(0, len(log)-3000):])
		}
	})
}

func freeAddress(t *testing.T) string { return fmt.Sprint("127.0.0.1:", ports.One(t)) }

// call sends a request with the manual's token, and returns the status, or 0, and the body.
func call(method, target, body string) (int, string) {
	r, err := http.NewRequest(method, "http://"+target, strings.NewReader(body))
	if err != nil {
		return 0, err.Error()
	}
	r.Header.Set("Authorization", "Bearer SECRET")
	got, err := http.DefaultClient.Do(r)
	if err != nil {
		return 0, err.Error()
	}
	defer got.Body.Close()
	response, err := io.ReadAll(got.Body)
	if err != nil {
		return 0, err.Error()
	}
	return got.StatusCode, string(response)
}

// startNginx returns the address of the manual's proxy for three nodes.
func startNginx(t *testing.T, nodes []string) string {
	dir, address := t.TempDir(), freeAddress(t)
	config := strings.NewReplacer("10.0.0.1:8080", nodes[0], "10.0.0.2:8080", nodes[1], "10.0.0.3:8080", nodes[2],
		"listen 80;", "listen "+address+";").Replace(markdown.Read(t, root+"/docs/operating/proxy.md").Block("nginx"))
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		config += fmt.Sprintf("\n%s_temp_path %s;", kind, dir)
	}
	write(t, dir+"/nginx.conf", "daemon off; master_process off; pid nginx.pid; events {}\nhttp {\naccess_log off;\n"+config+"\n}", 0o644)
	startTool(t, "nginx", "-p", dir, "-c", "nginx.conf", "-e", "stderr")
	cluster.NewSite(t, "http://"+address).Says("/livez", http.StatusOK)
	return address
}

func TestNginxFailsNoRequestDuringRollingRestart(t *testing.T) {
	parts.Need(t, parts.Deploy)
	t.Parallel()
	c, addresses := cluster.New(t, cluster.Setup{}), []string{freeAddress(t), freeAddress(t), freeAddress(t)}
	start := func(i int) *cluster.Shell {
		return c.StartShell(i+1, "--http", addresses[i], "--http-token", "READ", "--http-write-token", "SECRET")
	}
	nodes := []*cluster.Shell{start(0), start(1), start(2)}
	for _, address := range addresses {
		cluster.NewSite(t, "http://"+address).Says("/readyz", http.StatusOK)
	}
	proxy := startNginx(t, addresses)

	var rounds atomic.Int64
	var isDone atomic.Bool
	var clients sync.WaitGroup
	defer func() {
		isDone.Store(true)
		clients.Wait()
	}()
	for client := range 2 {
		clients.Go(func() {
			key := fmt.Sprint("a//", client)
			for i := 0; !isDone.Load(); i++ {
				code, body := call("PUT", proxy+"/v1/kv/"+key, "put")
				assert.Contains(t, []int{200, 201}, code, body)
				code, body = call("POST", proxy+"/v1/commit", fmt.Sprintf(`[{"op":"set","key":%q,"value":"%d"}]`, key, i))
				assert.Equal(t, 204, code, body)
				_, body = call("GET", proxy+"/v1/kv/"+key, "")
				assert.Equal(t, fmt.Sprint(i), body)
				rounds.Add(1)
			}
		})
	}
	awaitProgress := func() {
		goal := rounds.Load() + 20
		expect.Eventually(t, "further requests", func() bool { return rounds.Load() >= goal })
	}
	for i, node := range nodes {
		awaitProgress()
		require.Zero(t, node.Exit())
		awaitProgress()
		start(i)
		cluster.NewSite(t, "http://"+addresses[i]).Says("/readyz", http.StatusOK)
	}
}

func TestNginxDoesNotResendWriteWithoutResponse(t *testing.T) {
	parts.Need(t, parts.Deploy)
	t.Parallel()
	var received atomic.Int64
	crashing := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodGet {
			received.Add(1)
			panic(http.ErrAbortHandler)
		}
	}))
	t.Cleanup(crashing.Close)
	node := crashing.Listener.Addr().String()
	proxy := startNginx(t, []string{node, freeAddress(t), node})
	for i, method := range []string{"PUT", "DELETE", "POST", "PUT", "DELETE", "POST"} {
		code, body := call(method, proxy+"/v1/kv/k", "v")
		require.Equal(t, []any{504, int64(i + 1)}, []any{code, received.Load()}, body)
		require.Contains(t, body, `"reason": "indeterminate"`)
	}
}

// Prometheus finds the node through a text key, scrapes it, and evaluates the dashboard's queries.
func TestPrometheusReadsTargetsFromKeyAndServesDashboard(t *testing.T) {
	parts.Need(t, parts.Deploy)
	t.Parallel()
	node, prometheus, dir := freeAddress(t), freeAddress(t), t.TempDir()
	cluster.New(t, cluster.Setup{Size: 1}).StartShell(1, "--http", node, "--http-write-token", "SECRET")
	cluster.NewSite(t, "http://"+node).Says("/readyz", http.StatusOK)
	code, body := call("PUT", node+"/v1/kv/prometheus/targets", fmt.Sprintf(`[{"targets": [%q]}]`, node))
	require.Equal(t, 201, code, body)
	configs := slices.DeleteFunc(blocks(t, "yaml"), func(b block) bool { return !strings.Contains(b.code, "http_sd_configs") })
	require.Len(t, configs, 1)
	write(t, dir+"/config.yml", "global: {scrape_interval: 1s}\n"+strings.ReplaceAll(configs[0].code, "10.0.0.1:8080", node), 0o644)
	startTool(t, "prometheus", "--config.file", dir+"/config.yml", "--storage.tsdb.path", filepath.Join(dir, "data"), "--web.listen-address", prometheus)

	// Each HTTP panel needs something to show.
	code, body = call("POST", node+"/v1/sessions?ttl=1h", "")
	require.Equal(t, 201, code, body)
	isOpened := func(path string) bool {
		got, err := http.Get("http://user:SECRET@" + node + path)
		require.NoError(t, err)
		t.Cleanup(func() { got.Body.Close() })
		return got.StatusCode == http.StatusOK
	}
	require.True(t, isOpened("/v1/events"))
	for isOpened("/live") { // until the budget for status pages is exhausted
	}
	var dashboard struct {
		Panels []struct {
			Title   string
			Targets []struct{ Expr string }
		}
	}
	require.NoError(t, json.Unmarshal([]byte(read(t, "docs/monitoring/dashboard.json")), &dashboard))
	cluster.NewSite(t, "http://"+prometheus).Says("/api/v1/query?query=paxoskv_has_quorum", http.StatusOK, node)
	for _, panel := range dashboard.Panels {
		expect.Eventually(t, "the panel "+panel.Title, func() (bool, any) {
			require.False(t, isOpened("/live"))
			hasData := false
			for _, target := range panel.Targets {
				query := strings.NewReplacer("$job", "services", "$__rate_interval", "1m").Replace(target.Expr)
				code, body = call("GET", prometheus+"/api/v1/query?query="+url.QueryEscape(query), "")
				require.Equal(t, 200, code, "%s: %s", query, body)
				hasData = hasData || strings.Contains(body, `"value"`)
			}
			return hasData || !strings.Contains(panel.Title, "HTTP"), body
		})
	}
}
