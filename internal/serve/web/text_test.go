package web_test

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

func TestInputThatWouldChangeIsRefusedWithItsCause(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	for key, cause := range map[string]string{
		"sale%10": "%25", "%22sale%10%22": "%25", "sale%2510": "comment", "50%": "%25", "%22Zo%EB%22": "not UTF-8",
		"c++": "%2B", "+49": "%2B", `"a+b"`: "%2B", `{"a",'b+c'}`: "%2B",
	} {
		require.Contains(t, a.expect(400, "PUT /v1/key?key="+key, "1", create).fields["error"], cause, key)
	}
	for _, c := range []struct {
		code                     int
		body, contentType, cause string
	}{
		{400, "50%", "text/plain", "comment"},
		{400, "\"Zo\xEB\"", "text/plain", "UTF-8"},
		{415, "\"Zo\xEB\"", "text/plain; charset=ISO-8859-1", "iso-8859-1"},
		{415, "\xFF\xFE1\x00", "text/plain", "UTF-16"},
		{415, "\"\x00a\x00\"\x00", "text/plain", "UTF-16"},
	} {
		r := newRequest("PUT /v1/key?key=k", strings.NewReader(c.body), create)
		r.Header.Set("Content-Type", c.contentType)
		got := a.send(r)
		require.Equal(t, c.code, got.Code, "%q", c.body)
		require.Contains(t, got.fields["error"], c.cause)
	}
	require.Empty(t, a.expect(200, "GET /v1/keys", "").fields["keys"])
	for key, want := range map[string]string{"%22sale%2510%22": `"sale%10"`, `"a%2Bb"`: `"a+b"`, "%22a+b%22": `"a b"`, `{"a",+"b"}`: `{"a","b"}`} {
		require.Equal(t, want, a.expect(201, "PUT /v1/key?key="+key, "1", create).fields["key"])
	}
}

func TestNonASCIITextComesOutAsItWentIn(t *testing.T) {
	t.Parallel()
	a, b := newSingleAPI(t, driver.Limits{})
	w := a.watch("")
	w.expect("current")
	requireText := func(want string) {
		t.Helper()
		event := w.expect("chosen")
		target := "GET /v1/key?key=" + url.QueryEscape(event["key"].(string))
		require.Equal(t, want, event["text"])
		require.Equal(t, want, a.expect(200, target, "").fields["text"])
		require.Equal(t, want, a.expect(200, target+"&raw", "").Body.String())
		require.NotContains(t, event["value"], "Ã")
	}
	for i, c := range [][2]string{
		{`"Zo\u00eb"`, "Zoë"}, {`"Zoë"`, "Zoë"}, {"\uFEFF\"Zoë\"\r\n", "Zoë"}, {`<<"Zoë"/utf8>>`, "Zoë"},
		{`"čšž"`, "čšž"}, {`"\ud83d\ude00"`, "😀"}, {`"50%"`, "50%"},
	} {
		a.expect(201, fmt.Sprint("PUT /v1/key?key=", i), c[0], create)
		requireText(c[1])
	}
	for _, text := range []string{"Zoë", "čšž"} {
		_, err := bucket.Propose(t.Context(), b, bucket.Query{Key: text, Value: text})
		require.NoError(t, err)
		requireText(text)
	}
	a.expect(201, "PUT /v1/key?key=bytes", "[0,255,235]", create)
	require.Nil(t, w.expect("chosen")["text"])
	require.Equal(t, "\x00\xFF\xEB", a.expect(200, "GET /v1/key?key=bytes&raw", "").Body.String())
}

func TestMangledConditionNamesItsCause(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{})
	lease := a.expect(201, "PUT /v1/key?key=k&until=1h", "1", create)
	require.Contains(t, a.expect(400, "PUT /v1/key?key=k", "2", `If-None-Match: "*"`).fields["error"], "without quotes")
	a.expect(400, "POST /v1/renew?key=k&until=1h", lease.tag(), anyEntry)
	a.expect(200, "POST /v1/renew?key=k&until=1h", "\uFEFF"+lease.tag()+"\r\n")
}
