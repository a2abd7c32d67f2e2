package web_test

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/report"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/markdown"
)

// The teams of a shared node.
const greedy, modest = "shop", "billing"

// stalledClient is a ResponseWriter whose client reads the beginning of the response, and no more.
type stalledClient struct {
	*httptest.ResponseRecorder
	ctx context.Context
	// began receives the status and the first text. A watch's first line is skipped.
	began chan string
}

func (c stalledClient) Write(p []byte) (int, error) {
	if bytes.HasPrefix(p, []byte("retry:")) {
		return len(p), nil
	}
	select {
	case c.began <- fmt.Sprintf("%d %.300s", c.Code, p):
	default:
	}
	<-c.ctx.Done()
	return 0, io.ErrClosedPipe
}

// stall starts a request of a team that keeps its claims until the test ends.
func (n *guardedNode) stall(team, line, body string, headers ...string) (began <-chan string) {
	r := newRequest(line, strings.NewReader(body), append(headers, "Authorization: Bearer "+n.secrets[team])...)
	client := stalledClient{httptest.NewRecorder(), n.t.Context(), make(chan string, 1)}
	var served sync.WaitGroup
	served.Go(func() {
		defer func() {
			if cause := recover(); cause != nil {
				client.began <- fmt.Sprint(cause)
			}
		}()
		n.server.Guarded().ServeHTTP(client, r.WithContext(n.t.Context()))
	})
	n.t.Cleanup(served.Wait)
	return client.began
}

// A budgetRow shows how a team exhausts one budget.
type budgetRow struct {
	limits driver.Limits
	// use starts the team's request number i, which claims the budget. requests exceed it.
	use      func(n *guardedNode, team string, i int) (began <-chan string)
	requests int
	// exhaust, if it is set, replaces the greedy team's calls of use.
	exhaust func(n *guardedNode)
	// served begins the response to the modest team's request.
	served string
}

// requesting returns the use of a row whose requests differ only in TEAM and NUMBER.
func requesting(line, body string, headers ...string) func(*guardedNode, string, int) <-chan string {
	return func(n *guardedNode, team string, i int) <-chan string {
		return n.stall(team, strings.NewReplacer("TEAM", team, "NUMBER", fmt.Sprint(i)).Replace(line), body, headers...)
	}
}

// reading is requesting for a key of the team that has a value of a size.
func reading(line string, size int) func(*guardedNode, string, int) <-chan string {
	return func(n *guardedNode, team string, i int) <-chan string {
		value := func(r *http.Request) { r.Body = io.NopCloser(strings.NewReader(strings.Repeat("\x81", size))) }
		require.Equal(n.t, 201, n.code("write", fmt.Sprintf("PUT /v1/kv/%s%d", team, i), value))
		return requesting(line, "")(n, team, i)
	}
}

var budgetRows = map[string]budgetRow{
	"watches":   {use: requesting("GET /v1/events?key=TEAM/NUMBER", ""), requests: web.MaxWatches + 1, served: "200 id: 1\nevent: current"},
	"pages":     {use: requesting("GET /live", ""), requests: 129, served: "200 "},
	"reports":   {use: requesting("GET /v1/cluster", ""), requests: 9, served: "200 "},
	"headers":   {use: requesting("GET /rights", "", "X: "+strings.Repeat("x", 1<<20)), requests: 33, served: "200 "},
	"sessions":  {use: requesting("POST /v1/sessions?ttl=1h", ""), requests: sessionLimit + 1, served: "201 "},
	"events":    {limits: smallLimits, use: reading("GET /v1/events?key=TEAMNUMBER", 100<<10), requests: 2, served: "200 id: 1\nevent: chosen"},
	"responses": {limits: smallLimits, use: reading("GET /v1/key?key=%3C%3C%22TEAMNUMBER%22%3E%3E", 40<<10), requests: 2, served: "200 "},
	"bodies":    {limits: smallLimits, use: requesting("PUT /v1/kv/TEAM/NUMBER", strings.Repeat("x", 100<<10)), requests: 3, served: "201 "},
	"entries": {use: requesting("GET /v1/kv?prefix=TEAM/", ""), served: "200 ",
		exhaust: func(n *guardedNode) {
			for range 7 {
				n.stall(greedy, "DELETE /v1/kv?prefix=shop/", "")
			}
		}},
	"waiters": {served: "200 ",
		use: func(n *guardedNode, team string, _ int) <-chan string {
			return n.stall(team, "POST /v1/locks/free?wait=1s&session="+n.openSession(team), "")
		},
		exhaust: func(n *guardedNode) {
			require.Equal(n.t, 200, n.code(greedy, "POST /v1/locks/hot?session="+n.openSession(greedy)))
			waiter := n.openSession(greedy)
			for range web.MaxWaiters + 1 {
				n.stall(greedy, "POST /v1/locks/hot?wait=50s&session="+waiter, "")
			}
		}},
	// No client can prolong a conversion, so the test claims that budget itself.
	"conversions": {use: requesting("PUT /v1/key?key=TEAM", `"`+strings.Repeat("x", 100<<10)+`"`, create), served: "201 ",
		exhaust: func(n *guardedNode) { web.Occupy(n.t, n.store, "conversions", greedy) }},
	// Uploads that never finish, on more sockets than the server keeps open.
	"connections": {served: "200 ",
		use: func(n *guardedNode, team string, _ int) <-chan string {
			began := make(chan string, 1)
			began <- fmt.Sprintf("%d ", n.code(team, "GET /rights"))
			return began
		},
		exhaust: func(n *guardedNode) {
			upload := "PUT /v1/kv/k HTTP/1.1\r\nHost: x\r\nContent-Length: 1\r\nAuthorization: Bearer " + n.secrets[greedy] + "\r\n\r\n"
			for range web.MaxConnections + 50 {
				dial(n.t, n.url, upload)
			}
		}},
}

// sessionLimit replaces the budget for sessions.
const sessionLimit = 20

func TestTokenUnderItsShareIsServedWhileAnotherExhaustsEachBudget(t *testing.T) {
	web.SetMaxSessions(t, sessionLimit)
	teams := map[string]string{greedy: "write:*/*", modest: "write:*/*"}
	all := web.BudgetNames(startWithTokens(t, "", driver.Limits{}, teams).store)
	require.ElementsMatch(t, all, slices.Collect(maps.Keys(budgetRows)), "each budget needs a row")
	var documented []string
	for _, row := range markdown.Read(t, "../../../docs/reference/http-budgets.md").Table("Budgets") {
		documented = append(documented, markdown.Code(row["Budget"])...)
	}
	require.ElementsMatch(t, all, documented, "and one in the manual")
	for name, row := range budgetRows {
		t.Run(name, func(t *testing.T) {
			n := startWithTokens(t, "", row.limits, teams)
			for i := range row.requests {
				row.use(n, greedy, i)
			}
			if row.exhaust != nil {
				row.exhaust(n)
			}
			expect.Eventually(t, "the exhaustion", func() bool {
				_, isExhausted := web.BudgetState(n.store, name, greedy)
				return isExhausted
			})
			response := expect.Receive(t, "the response", row.use(n, modest, 0))
			require.True(t, strings.HasPrefix(response, row.served), response)
			hasClaimed, _ := web.BudgetState(n.store, name, modest)
			require.True(t, hasClaimed, "the row's request must need the budget")
		})
	}
}

func TestExhaustedBudgetShowsInMetricsLogAndReport(t *testing.T) {
	n := startWithTokens(t, "", driver.Limits{}, map[string]string{greedy: "write:*/*", modest: "read:PaxosKV/billing/*"})
	for range web.MaxWatches {
		require.Contains(t, <-n.stall(greedy, "GET /v1/events?key=k", ""), "current", "one token may use all of an idle node")
	}
	for range 76 {
		require.Regexp(t, "^503 .*shop .*100 %.*share.* 25 %", <-n.stall(greedy, "GET /v1/events?key=k", ""))
	}
	for range web.MaxWatches / 4 {
		require.Contains(t, <-n.stall(modest, "GET /v1/events?key=billing/k", ""), "current")
	}
	require.Equal(t, 503, n.code(modest, "GET /v1/events?key=billing/k"), "it has used its share")
	require.Equal(t, 403, n.code(modest, "GET /v1/kv/shop"))
	require.Equal(t, 401, n.code("wrong", "GET /v1/kv/shop"))
	require.Equal(t, 404, n.code("write", "GET /any/path"))
	require.Equal(t, 200, n.code(greedy, "POST /v1/locks/k?session="+n.openSession(greedy)))
	n.stall("write", "POST /v1/locks/k?wait=50s&session="+n.openSession("write"), "")
	awaitWaiters(t, n.store, 1)

	metrics := n.body(modest, "GET /metrics")
	for _, line := range []string{
		`requests_total{code="200",route="GET /v1/events",token="shop"} 1024`,
		`requests_total{code="503",route="GET /v1/events",token="shop"} 76`,
		`requests_total{code="403",route="GET /v1/kv/{key}",token="billing"} 1`,
		`requests_total{code="401",route="GET /v1/kv/{key}",token="(other)"} 1`,
		`requests_total{code="404",route="unknown",token="(write)"} 1`,
		`request_duration_seconds_count{route="POST /v1/sessions"} 2`,
		`watches{token="shop"} 1024`, `watches{token="billing"} 256`, `lock_waiters{token="(write)"} 1`,
		`budget_usage_ratio{budget="watches",token="shop"} 1`, `budget_usage_ratio{budget="watches",token="billing"} 0.25`,
		`budget_refusals_total{budget="watches",token="shop"} 76`,
	} {
		require.Contains(t, metrics, "\npaxoskv_http_"+line+"\n")
	}
	require.Positive(t, n.logged(`msg="HTTP budget exhausted" budget=watches token=billing largest_user=shop its_percent=100`))
	require.Less(t, n.logged("HTTP budget exhausted"), 10)
	require.Contains(t, report.Of(n.store).Budgets, status.Budget{Name: "watches", Used: 1280, Limit: 1024, Token: greedy, TokenUsed: 1024, Refusals: 77})
}
