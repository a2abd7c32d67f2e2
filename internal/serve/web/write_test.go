package web_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/iotest"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/serve/web"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

const create, anyEntry = "If-None-Match: *", "If-Match: *"

func TestKeyIsCreatedSwappedAndDeleted(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	require.Empty(t, a.expect(200, "GET /v1/key?key=k", "").etag)
	first := a.expect(201, "PUT /v1/key?key=k&mutable", "{v, 1}", create)
	require.Equal(t, []any{"mutable"}, first.fields["ties"])
	require.Empty(t, first.etag, "a GET does not return the term as it was sent")
	require.Equal(t, first.tag(), a.expect(412, "PUT /v1/key?key=k&mutable", "{v, 1}", create).etag)

	second := a.expect(200, "PUT /v1/key?key=k", "{v, 2}", "If-Match:"+first.tag())
	require.Equal(t, second.tag(), a.expect(412, "PUT /v1/key?key=k", "3", "If-Match:"+first.tag()).etag)
	require.Equal(t, second.tag(), a.expect(412, "DELETE /v1/key?key=k", "", "If-Match:"+first.tag()).etag)
	got := a.expect(200, "GET /v1/key?key=k", "")
	require.Equal(t, []any{second.tag(), "{v,2}", first.fields["rev"]}, []any{got.etag, got.fields["value"], got.fields["since"]})

	a.expect(204, "DELETE /v1/key?key=k", "", "If-Match:"+second.tag())
	a.expect(404, "DELETE /v1/key?key=k", "", "If-Match:"+second.tag())
	require.Empty(t, a.expect(412, "PUT /v1/key?key=k", "3", "If-Match:"+second.tag()).etag)

	permanent := a.expect(201, "PUT /v1/key?key=k", "4", create)
	require.Contains(t, a.expect(409, "PUT /v1/key?key=k", "5", "If-Match:"+permanent.tag()).fields["error"], "permanent")
	a.expect(409, "DELETE /v1/key?key=k", "", anyEntry)
}

func TestPreconditionsFollowRFC9110(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	// In the headers, TAG is the ETag of the key's entry, and REV its rev. The codes are those of
	// GET, PUT and DELETE.
	for i, c := range []struct{ headers, present, absent string }{
		{`Accept: */*`, "200 428 428", "200 428 428"},
		{`If-Unmodified-Since: Sat, 29 Oct 1994 19:43:31 GMT`, "200 428 428", "200 428 428"},
		{`If-Match: TAG`, "200 200 204", "412 412 404"},
		{`If-Match: *`, "200 200 204", "412 412 404"},
		{`If-Match: "1.a@h#1"`, "412 412 412", "412 412 404"},
		{`If-Match: , "a,b" ,, "1.a@h#1",TAG,`, "200 200 204", "412 412 404"},
		{`If-Match: "other"|If-Match: TAG`, "200 200 204", "412 412 404"},
		{`If-None-Match: *`, "304 412 400", "200 201 400"},
		{`If-None-Match: TAG`, "304 412 412", "200 201 404"},
		{`If-None-Match: "other", W/TAG`, "304 412 412", "200 201 404"},
		{`If-None-Match: "1.a@h#1"`, "200 200 204", "200 201 404"},
		{`If-Match: TAG|If-None-Match: "1.a@h#1"`, "200 200 204", "412 412 404"},
		{`If-Match: "1.a@h#1"|If-None-Match: TAG`, "412 412 412", "412 412 404"},
		{`If-Match: TAG|If-Unmodified-Since: Sat, 29 Oct 1994 19:43:31 GMT`, "200 200 204", "412 412 404"},
		// A compressing proxy alters the tag, which still names the entry.
		{`If-Match: W/TAG`, "200 200 204", "412 412 404"},
		{`If-Match: "REV-gzip"`, "200 200 204", "412 412 404"},
		{`If-None-Match: W/"REV-gzip"`, "304 412 412", "200 201 404"},
		// These are never true, so a client would retry forever.
		{`If-Match: "xREV"`, "400 400 400", "400 400 400"},
		{`If-Match: "*"`, "400 400 400", "400 400 400"},
		{`If-Match: "-", ""`, "400 400 400", "400 400 400"},
		{`If-Match: TAG|If-None-Match: TAG`, "304 400 400", "412 400 400"},
		{`If-Match: *|If-None-Match: *`, "304 400 400", "412 400 400"},
		// These would allow every write. A cache may send them with a read.
		{`If-None-Match: "*"`, "200 400 400", "200 400 400"},
		{`If-None-Match: ""`, "200 400 400", "200 400 400"},
		{`If-Match: *|If-Non-Match: TAG`, "200 400 400", "412 400 400"},
		// These are malformed.
		{`If-Match:`, "400 400 400", "400 400 400"},
		{`If-Match: REV`, "400 400 400", "400 400 400"},
		{`If-Match: *, TAG`, "400 400 400", "400 400 400"},
		{`If-Match: TAG TAG`, "400 400 400", "400 400 400"},
		{`If-None-Match:`, "400 400 400", "400 400 400"},
	} {
		for j, codes := range []string{c.present, c.absent} {
			for k, method := range []string{"GET", "PUT", "DELETE"} {
				url := fmt.Sprintf(" /v1/key?key={%d,%d,%d}", i, j, k)
				entry := a.expect(201, "PUT"+url+"&mutable", "old", create)
				before := entry.tag()
				if j == 1 {
					before = a.expect(204, "DELETE"+url, "", anyEntry).etag
				}
				headers := strings.NewReplacer("TAG", entry.tag(), "REV", entry.fields["rev"].(string)).Replace(c.headers)
				code, err := strconv.Atoi(strings.Fields(codes)[k])
				require.NoError(t, err)
				got := a.expect(code, method+url, "new", strings.Split(headers, "|")...)
				if code == 304 || code == 412 {
					require.Equal(t, before, got.etag, c.headers)
				}
				require.Equal(t, method != "GET" && code < 300, a.expect(200, "GET"+url, "").etag != before, "%s with %s", method, c.headers)
			}
		}
	}
}

func TestRawValuesAreStoredByteForByte(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	for i, content := range []string{"", `{"key": "é&key=other"}` + "\n", "\x00\xff<script>"} {
		url := fmt.Sprintf(" /v1/key?key=%d", i)
		etag := a.expect(201, "PUT"+url+"&raw", content, create).etag
		got := a.expect(200, "GET"+url+"&raw=true", "")
		require.Equal(t, []string{content, etag}, []string{got.Body.String(), got.etag})
		a.expect(304, "GET"+url+"&raw", "", "If-None-Match:"+etag)
		require.Equal(t, []any{"", content, nil}[i], a.expect(200, "GET"+url, "").fields["text"])
	}
	_, err := bucket.Propose(t.Context(), b, bucket.Query{Key: etf.Atom("string"), Value: "é from Go"})
	require.NoError(t, err)
	require.Equal(t, "é from Go", a.expect(200, "GET /v1/key?key=string&raw", "").Body.String())
	a.expect(201, "PUT /v1/key?key=number", "1", create)
	a.expect(406, "GET /v1/key?key=number&raw", "")
	a.expect(404, "GET /v1/key?key=none&raw", "", anyEntry)
}

func TestRenewalKeepsTenureAndDeleteNotifiesHolder(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	lease := a.expect(201, "PUT /v1/key?key=lease&until=+1h", "me", create)
	a.expect(201, "PUT /v1/key?key=tied&tie=lease", "1", create)
	rev, err := paxos.ParseRev(lease.fields["rev"].(string))
	require.NoError(t, err)
	holds, end := context.WithCancelCause(t.Context())
	defer end(nil)
	bucket.Rely(holds, b, etf.Atom("lease"), driver.Holder{Rev: rev}, end)

	renewed := a.expect(200, "POST /v1/renew?key=lease&until=2999-01-01T00:00Z", lease.tag())
	require.Equal(t, []any{"until 2999-01-01T00:00:00Z"}, renewed.fields["ties"])
	require.Equal(t, lease.fields["since"], renewed.fields["since"])
	require.Equal(t, renewed.etag, a.expect(200, "POST /v1/renew?key=lease&until=1s", rev.String()+"\n").etag, "it never shortens")
	require.Equal(t, true, a.expect(200, "GET /v1/key?key=tied", "").fields["found"])
	require.NoError(t, holds.Err())

	a.expect(204, "DELETE /v1/key?key=lease", "", anyEntry)
	expect.Eventually(t, "the holder's notice", func() bool { return holds.Err() != nil })
	require.ErrorIs(t, context.Cause(holds), status.ErrErased)
	expect.Eventually(t, "the erasure of the tied key", func() bool { return a.expect(200, "GET /v1/key?key=tied", "").etag == "" })
	a.expect(410, "POST /v1/renew?key=lease&until=1h", lease.tag())
	a.expect(201, "PUT /v1/key?key=lease&until=1h", "next", create)
	a.expect(410, "POST /v1/renew?key=lease&until=2h", lease.tag())
}

func TestInvalidWritesChangeNothing(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{Key: 200, Value: 1000})
	for _, c := range []struct {
		code                  int
		line, body, complaint string
	}{
		{400, "PUT /v1/key?key=k&ttl=1s", "1", `unknown parameter "ttl"`},
		{400, "PUT /v1/key?key=k&until=1s;x", "1", "the query is invalid"},
		{400, "PUT /v1/key?key=k&key=l", "1", "given 2 times"},
		{400, "PUT /v1/key", "key=k", "key is missing"},
		{400, "PUT /v1/key?key=jobs/nightly", "1", `key .*column 5.*"/".*quotes`},
		{400, "PUT /v1/key?key=k&until=", "1", "until is empty"},
		{400, "PUT /v1/key?key=k&until=2001-01-01T00:00Z", "1", "has passed"},
		{400, "PUT /v1/key?key=k&tie=none", "1", "does not exist"},
		{400, "PUT /v1/key?key=k&mutable=perhaps", "1", "mutable is invalid"},
		{400, "PUT /v1/key?key=k&timeout=2m", "1", "the maximum is 1m"},
		{400, "PUT /v1/key?key=k", `{"a": 1}`, "add the parameter raw"},
		{404, "PUT /v1/key?key=k&bucket=none", "1", "unknown bucket"},
		{413, "PUT /v1/key?key=k&raw", strings.Repeat("x", 1001), "body .*1000 bytes"},
		{413, "PUT /v1/key?key=k&raw", strings.Repeat("x", 1000), "value"},
		{400, "POST /v1/renew?key=k&until=1s", "1.a@h#1", "rev .*body"},
	} {
		require.Regexp(t, c.complaint, a.expect(c.code, c.line, c.body, create).fields["error"])
	}
	for _, line := range []string{"GET /v1/key?", "GET /v1/key?raw&", "PUT /v1/key?", "DELETE /v1/key?", "GET /v1/watch?"} {
		require.Equal(t, "too_large", a.expect(413, line+`key="`+strings.Repeat("k", 200)+`"`, "1", anyEntry).fields["reason"])
	}
	a.expect(400, "POST /v1/renew?key=k&until=1s", "7")
	require.Contains(t, a.expect(400, "POST /v1/renew?key=k", "1.a@h#1").fields["error"], "until is missing")
	a.expect(415, "PUT /v1/key?key=k&raw", "x", create, "Content-Encoding: gzip")
	a.expect(400, "PUT /v1/key?key=k&raw", "x", create, "Content-Range: bytes 0-0/2")
	for code, rest := range map[int]io.Reader{413: strings.NewReader(strings.Repeat("x", 1000)), 400: iotest.ErrReader(io.ErrUnexpectedEOF)} {
		chunked := newRequest("PUT /v1/key?key=k&raw", io.MultiReader(strings.NewReader("x"), rest), create)
		require.Equal(t, code, a.send(chunked).Code)
	}
	require.Empty(t, a.expect(200, "GET /v1/key?key=k", "").etag)
}

// guarded are the requests that need the write token.
var guarded = []string{"PUT /v1/key?key=k", "DELETE /v1/key?key=k", "POST /v1/renew?key=k&until=1h", "GET /v1/watch"}

func TestWritesAreOffWithoutToken(t *testing.T) {
	t.Parallel()
	_, b := newSingleAPI(t, driver.Limits{})
	for _, token := range []string{"", " \n"} {
		off := api{t, web.Handler(b.Store(), web.Options{WriteToken: token})}
		for _, line := range guarded {
			require.Contains(t, off.expect(405, line, "1", create, "Authorization: Bearer "+token).fields["error"], "--http-write-token")
		}
	}
}

func TestOnlyTheWriteTokenAsBearerWrites(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	etag := a.expect(201, "PUT /v1/key?key=k&mutable", "1", create).tag()
	for _, readToken := range []string{"", "r3ad"} {
		s, err := web.Listen("localhost:0", web.Access{Token: readToken, WriteToken: writeToken + "\n"})
		require.NoError(t, err)
		defer s.Close()
		s.Serve(a, slog.New(slog.DiscardHandler))
		send := func(line string, change func(*http.Request)) int {
			method, path, _ := strings.Cut(line, " ")
			r, err := http.NewRequestWithContext(t.Context(), method, s.URL()+path, strings.NewReader("2"))
			require.NoError(t, err)
			r.Header.Set("If-Match", "*")
			change(r)
			got, err := http.DefaultClient.Do(r)
			require.NoError(t, err)
			require.NoError(t, got.Body.Close())
			require.Empty(t, got.Header.Get("Access-Control-Allow-Origin"))
			return got.StatusCode
		}
		bearer := func(token string) func(*http.Request) {
			return func(r *http.Request) { r.Header.Set("Authorization", "Bearer "+token) }
		}
		for _, line := range guarded {
			for _, credential := range []func(*http.Request){plainly, bearer(""), bearer("r3ad"), bearer("wr1t"),
				func(r *http.Request) { r.SetBasicAuth("", "r3ad") }, func(r *http.Request) { r.SetBasicAuth("", writeToken) }} {
				require.Equal(t, 401, send(line, credential), line)
			}
			require.Equal(t, 403, send(line, func(r *http.Request) { bearer(writeToken)(r); r.Header.Set("Origin", s.URL()) }), line)
		}
		require.Equal(t, 405, send("OPTIONS /v1/key?key=k", bearer(readToken)), "a preflight request fails")
		require.Equal(t, 200, send("GET /v1/key?key=k", bearer(writeToken)))
		require.Equal(t, etag, a.expect(200, "GET /v1/key?key=k", "").etag)
		require.Equal(t, 412, send("PUT /v1/key?key=other", bearer(writeToken)))
	}
}

func TestWriteTokenIsCheckedAtStart(t *testing.T) {
	_, err := web.Listen("localhost:0", web.Access{Token: "same\n", WriteToken: "same"})
	require.ErrorContains(t, err, "every reader could write")
	_, err = web.Listen("localhost:0", web.Access{WriteToken: "\n"})
	require.ErrorContains(t, err, "write token is blank")
	url := listen(t, ":0", web.Access{WriteToken: writeToken, Plaintext: true})
	require.Equal(t, 401, read(t, http.DefaultClient, url, plainly), "on a public address it protects every route")
}

func TestConcurrentWritersLoseNoUpdate(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	const clients, increments = 6, 20
	c := apptest.Cluster(t, 3)
	const url = " /v1/key?key=n&raw"
	var apis []api
	for i := range 3 {
		api{t, c.Store(i).Handler()}.expect(405, "PUT"+url, "", create)
		apis = append(apis, api{t, c.Store(i).WritableHandler(writeToken)})
	}
	apis[0].expect(201, "PUT"+url+"&mutable", "", create)
	var all sync.WaitGroup
	for i := range clients {
		all.Go(func() {
			for done := 0; done < increments && !t.Failed(); {
				read, written := httptest.NewRecorder(), httptest.NewRecorder()
				apis[i%3].ServeHTTP(read, newRequest("GET"+url, nil))
				condition := "If-Match:" + strings.Repeat(`"1.a@h#1",`, i%2) + read.Header().Get("ETag") // a list needs a read
				apis[i%3].ServeHTTP(written, newRequest("PUT"+url+"&timeout=1m", strings.NewReader(read.Body.String()+"x"), condition))
				if assert.Contains(t, []int{200, 412}, written.Code, written.Body) && written.Code == 200 {
					done++
				}
			}
		})
	}
	all.Wait()
	require.Equal(t, clients*increments, apis[1].expect(200, "GET"+url, "").Body.Len())
}

// A write that was sent to silent members is indeterminate. One that waits for a quorum has changed
// nothing.
func TestIndeterminateDiffersFromNoQuorum(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	net, buckets := buckettest.NewNet(t, 3, 3, nil)
	a := newAPI(t, buckets[0].Store())
	etag := a.expect(201, "PUT /v1/key?bucket=B&key=k&mutable&timeout=1m", "1", create).tag()
	mute := func(on bool) { net.Mute(buckets[0], buckets[1], on); net.Mute(buckets[0], buckets[2], on) }
	key := 0
	expect.Eventually(t, "an indeterminate write", func() (bool, any) { // only the fast path sends before a reply arrives
		key++
		mute(true)
		defer mute(false)
		got := a.send(newRequest(fmt.Sprintf("PUT /v1/key?bucket=B&key=%d&timeout=50ms", key), strings.NewReader("2"), create))
		require.Equal(t, got.Code == 504, got.fields["reason"] == "indeterminate")
		return got.Code == 504, got.fields
	})

	net.Cut(buckets[0], buckets[1], true)
	net.Cut(buckets[0], buckets[2], true)
	const url = " /v1/key?bucket=B&key=k"
	expect.Eventually(t, "the loss of the quorum", func() bool { return a.send(newRequest("GET"+url+"&stale", nil)).fields["stale"] == true })
	require.Empty(t, a.expect(200, "GET"+url+"&stale", "").etag)
	require.Equal(t, "no_quorum", a.expect(503, "GET"+url, "").fields["reason"])
	a.expect(503, "GET"+url+"&stale", "", "If-None-Match:"+etag)
	require.Equal(t, "no_quorum", a.expect(503, "PUT /v1/key?bucket=B&key=new&timeout=20ms", "1", create).fields["reason"])
}
