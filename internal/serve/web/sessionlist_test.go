package web_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/storetest"
)

func TestSessionsThatEndOnAnotherNodeStopCounting(t *testing.T) {
	const limit = 150 // more than one batch of a recount
	web.SetMaxSessions(t, limit)
	nodes := clusterAPIs(t, storetest.WithSpare(t), 4)
	for _, opener := range []api{nodes[0], nodes[3]} {
		var ids []string
		for range limit {
			ids = append(ids, opener.openSession("1h"))
		}
		nodes[1].expect(200, "POST /v1/sessions/"+ids[0]+"/renew", "")
		opener.expect(503, "POST /v1/sessions?ttl=1h", "")
		for _, id := range ids[1:] {
			nodes[1].expect(204, "DELETE /v1/sessions/"+id, "")
		}
		for range limit - 1 {
			opener.openSession("1h")
		}
		opener.expect(503, "POST /v1/sessions?ttl=1h", "")
	}
}

// Neither gauge depends on a request to the node that has opened the session.
func TestMetricsFollowSessionsOfOtherNodes(t *testing.T) {
	t.Parallel()
	nodes := clusterAPIs(t, storetest.WithSpare(t), 4)
	closed := nodes[3].openSession("1h")
	nodes[3].openSession("1h")
	nodes[1].expect(204, "DELETE /v1/sessions/"+closed, "")
	for node, line := range map[int]string{
		0: `paxoskv_http_sessions{token="(write)"} 1`,
		3: fmt.Sprint(`paxoskv_http_budget_usage_ratio{budget="sessions",token="(write)"} `, 1.0/16384),
	} {
		expect.Eventually(t, line, func() bool {
			_, metrics := site{t, nodes[node]}.get("/metrics")
			return strings.Contains(metrics, "\n"+line+"\n")
		})
	}
}

func TestSessionsAreListedWithTheirKeys(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	require.Equal(t, object{"sessions": []any{}, "next": ""}, a.expect(200, "GET /v1/sessions", "").fields)
	ids := []string{a.openSession("1h"), a.openSession("1h"), a.openSession("1h")}
	slices.Sort(ids)
	a.expect(204, "DELETE /v1/sessions/"+a.openSession("1h"), "")
	a.expect(201, "PUT /v1/key?key={paxos_kv_sessions,1}", "1", create)
	a.expect(201, "PUT /v1/kv/untied", "1")
	a.expect(201, "PUT /v1/kv/services/a?session="+ids[0], "1")
	a.expect(200, "POST /v1/locks/leader?session="+ids[0], "")
	a.expect(204, "POST /v1/commit?terms", `[{"op":"create","key":"{job,1}","value":"1","session":"`+ids[0]+`"}]`)
	for i := range 101 {
		a.expect(201, fmt.Sprintf("PUT /v1/kv/many/%d?session=%s", i, ids[2]), "1")
	}
	list := func(query, next string) (sessions []object) {
		page := a.expect(200, "GET /v1/sessions?"+query, "").fields
		require.Equal(t, next, page["next"])
		for _, element := range page["sessions"].([]any) {
			s := element.(object)
			require.InDelta(t, 3.6e6-30e3, s["remaining_ms"], 31e3)
			delete(s, "remaining_ms")
			sessions = append(sessions, s)
		}
		return sessions
	}
	require.Equal(t, []object{
		{"id": ids[0], "token_name": "(write)", "ttl_ms": 3.6e6, "key_count": 3.0, "keys": []any{"leader", "services/a"}, "term_keys": []any{"{job,1}"}},
		{"id": ids[1], "token_name": "(write)", "ttl_ms": 3.6e6, "key_count": 0.0},
	}, list("limit=2", ids[1]))
	last := list("limit=1&after="+ids[1], "")[0]
	require.Equal(t, 101.0, last["key_count"])
	require.Len(t, last["keys"], 100)
	require.Equal(t, []any{nil, nil, nil}, fieldOfEach(list("keys=false", ""), "key_count"))
	require.Empty(t, list("token_name=shop", ""))
}

func TestOperatorEndsSessionOfRevokedToken(t *testing.T) {
	t.Parallel()
	n := startGuarded(t, "")
	id, other := n.openSession("a-write"), n.openSession("b-write")
	require.Equal(t, 200, n.code("a-write", "POST /v1/locks/a/leader?session="+id))
	delete(n.lines, "a-write")
	n.save()
	expect.Eventually(t, "the revocation", func() bool { return n.code("a-write", "GET /v1/kv/a/leader") == 401 })

	var page struct {
		Sessions []struct {
			ID   string
			Keys []string
		}
	}
	require.NoError(t, json.Unmarshal([]byte(n.body("bucket-read", "GET /v1/sessions?token_name=a-write")), &page))
	require.Len(t, page.Sessions, 1)
	require.Equal(t, []any{id, []string{"a/leader"}}, []any{page.Sessions[0].ID, page.Sessions[0].Keys})

	require.Equal(t, 403, n.code("b-write", "DELETE /v1/sessions/"+id+"?force"))
	require.Equal(t, 204, n.code("bucket-write", "DELETE /v1/sessions/"+id+"?force"))
	require.Equal(t, 410, n.code("bucket-write", "DELETE /v1/sessions/"+id+"?force"))
	require.Equal(t, 404, n.code("write", "GET /v1/kv/a/leader"))
	require.Equal(t, 200, n.code("b-write", "POST /v1/sessions/"+other+"/renew"))
	require.Equal(t, 1, n.logged(`by force" session=`+id+" bucket=PaxosKV token=bucket-write"))
}
