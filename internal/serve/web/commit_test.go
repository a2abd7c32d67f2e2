package web_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/access"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func TestCommitOfTextKeys(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	session := a.expect(201, "POST /v1/sessions?ttl=1h", "").fields["id"].(string)
	token := int64(a.expect(200, "POST /v1/locks/leader?session="+session, "me").fields["token"].(float64))
	job := a.expect(201, "PUT /v1/kv/queued", "job")
	const writes = `{"op":"delete","key":"queued"}, {"op":"set","key":"app/state","value":"[80,90] \ud83d\ude00 \\ud83d"}`
	for _, c := range []struct {
		condition   string
		code        int
		reason, key string
	}{
		{fmt.Sprintf(`{"op":"if_held","key":"leader","token":%d}`, token+1), 410, "erased", "leader"},
		{fmt.Sprintf(`{"op":"if_rev","key":"leader","rev":%q}`, job.fields["rev"]), 412, "changed", "leader"},
		{fmt.Sprintf(`{"op":"if_rev","key":"é","rev":%q}`, job.fields["rev"]), 404, "not_found", "é"},
		{`{"op":"if_absent","key":"queued"}`, 412, "changed", "queued"},
	} {
		got := a.expect(c.code, "POST /v1/commit", "["+writes+","+c.condition+"]")
		require.Equal(t, []any{c.reason, c.key}, []any{got.fields["reason"], got.fields["key"]})
		a.expect(404, "GET /v1/kv/app/state", "")
	}
	a.expect(204, "POST /v1/commit", fmt.Sprintf("\uFEFF"+`[%s, {"op":"if_held","key":"leader","token":"%d"}, {"op":"if_rev","key":"queued","rev":%q},
		{"op":"create","key":"running","value_base64":"/wA=","session":%q}, {"op":"create","key":"receipt","value":"","ttl":"1h"}]`+"\r\n",
		writes, token, a.expect(200, "GET /v1/kv/queued", "").etag, session))
	require.Equal(t, `[80,90] 😀 \ud83d`, a.expect(200, "GET /v1/kv/app/state", "").Body.String())
	require.Equal(t, "\xFF\x00", a.expect(200, "GET /v1/kv/running", "").Body.String())
	a.expect(404, "GET /v1/kv/queued", "")
	a.expect(423, "PUT /v1/kv/receipt", "it has a deadline")
	a.expect(204, "DELETE /v1/sessions/"+session, "")
	a.expect(404, "GET /v1/kv/running", "")
	a.expect(410, "POST /v1/commit", fmt.Sprintf(`[{"op":"create","key":"late","value":"","session":%q}]`, session))
}

func TestCommitOfTerms(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	a.expect(204, "POST /v1/commit?terms", `[{"op":"set","key":"{job,1}","value":"[a]"}, {"op":"set","key":"<<\"n\">>","value":"7"}]`)
	require.Equal(t, "[a]", a.expect(200, "GET /v1/key?key={job,1}", "").fields["value"])
	require.Equal(t, "{job, 1}", a.expect(412, "POST /v1/commit?terms", `[{"op":"if_absent","key":"{job, 1}"}]`).fields["key"])
	a.expect(400, "POST /v1/commit?terms", `[{"op":"delete","key":"a/b"}]`)
	require.Contains(t, a.expect(409, "POST /v1/commit", `[{"op":"set","key":"n","value":"8"}]`).fields["error"], `"n" to text`)
}

func TestInvalidCommitNamesItsCauseAndWritesNothing(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	const valid = `{"op":"set","key":"a","value":"1"}`
	for step, cause := range map[string]string{
		`{"op":"put","key":"b","value":"1"}`:                       "step 2: .*op must",
		`{"op":"set","value":"1"}`:                                 "the key is missing",
		`{"op":"set","key":"b"}`:                                   "takes value.*nothing",
		`{"op":"set","key":"b","value":"1","ttl":"1s"}`:            "value and ttl",
		`{"op":"set","key":"b","value":"1","value_base64":"AA=="}`: "value and value",
		`{"op":"set","key":"b","value":1}`:                         "JSON strings",
		`{"op":"delete","key":"b","rev":"1"}`:                      "delete takes nothing",
		`{"op":"delete","key":"b","if":"1"}`:                       "unknown field",
		`{"op":"if_held","key":"b","token":1.5e15}`:                "token is invalid",
		`{"op":"if_rev","key":"b","rev":""}`:                       "rev is invalid",
		`{"op":"create","key":"b","value":"","ttl":"soon"}`:        "ttl is invalid",
		`{"op":"set","key":"b","value":"\ud83d"}`:                  "Unicode",
		"{\"op\":\"set\",\"key\":\"b\",\"value\":\"Zo\xEB\"}":      "Unicode",
		`{"op":"delete","key":"a"}`:                                `"a" twice`,
		`null`:                                                     "op must be",
		`{"op":"delete","key":"b"}] [`:                             "must end",
	} {
		require.Regexp(t, cause, a.expect(400, "POST /v1/commit", "["+valid+","+step+"]").fields["error"], step)
	}
	for _, body := range []string{"", valid, "[" + valid} {
		a.expect(400, "POST /v1/commit", body)
	}
	a.expect(400, "POST /v1/commit", "["+valid+"]", "If-Match: *")
	a.expect(413, "POST /v1/commit", "["+strings.Repeat(`{"op":"if_absent","key":"b"},`, 128)+valid+"]")
	a.expect(413, "POST /v1/commit", fmt.Sprintf(`[%s, {"op":"set","key":"b","value":%q}]`, valid, strings.Repeat("x", 2<<20)))
	require.Empty(t, a.expect(200, "GET /v1/kv", "").fields["keys"])
}

func TestCommitNeedsRightsForEachStep(t *testing.T) {
	t.Parallel()
	n := startGuarded(t, "")
	commit := func(token, steps string) int {
		return n.code(token, "POST /v1/commit", func(r *http.Request) { r.Body = io.NopCloser(strings.NewReader("[" + steps + "]")) })
	}
	secret, grant, err := access.NewToken("a-write-b-read", []string{"write:PaxosKV/a/*", "read:PaxosKV/b/*"})
	require.NoError(t, err)
	n.secrets["a-write-b-read"], n.lines["a-write-b-read"] = secret, grant.String()
	n.save()
	expect.Eventually(t, "the new token is valid", func() bool { return n.code("a-write-b-read", "GET /v1/kv/b/k") == 404 })
	const own = `{"op":"set","key":"a/k","value":"1"}`
	require.Equal(t, 403, commit("a-write", own+`,{"op":"delete","key":"b/k"}`))
	require.Equal(t, 403, commit("a-write", own+`,{"op":"if_absent","key":"b/k"}`), "the result would show the key")
	require.Equal(t, 403, commit("a-write", fmt.Sprintf(`{"op":"create","key":"a/k","value":"1","session":%q}`, n.openSession("b-write"))))
	require.Equal(t, 404, n.code("a-write", "GET /v1/kv/a/k"))
	require.Equal(t, 204, commit("a-write", own+`,{"op":"if_absent","key":"a/other"}`))
	require.Equal(t, 204, commit("a-write-b-read", own+`,{"op":"if_absent","key":"b/k"}`))
	require.Equal(t, 403, commit("a-write-b-read", own+`,{"op":"delete","key":"b/k"}`))
}
