package web_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
)

func TestEveryWriteWithoutRoomGets507(t *testing.T) {
	t.Parallel()
	a, _ := newSingleAPI(t, driver.Limits{Stored: 3 << 10})
	session, long := a.openSession("1h"), strings.Repeat("x", 4<<10)
	a.expect(201, "PUT /v1/kv/k", "1")
	for _, r := range []struct{ line, body, header string }{
		{"PUT /v1/kv/k", long, ""},
		{"PUT /v1/kv/new", long, ""},
		{"PUT /v1/kv/new?permanent", long, ""},
		{"PUT /v1/kv/new?session=" + session, long, ""},
		{"PUT /v1/key?key=new&raw", long, create},
		{`PUT /v1/key?key=<<"k">>&raw`, long, anyEntry},
		{"POST /v1/commit", `[{"op":"delete","key":"k"},{"op":"set","key":"new","value":"` + long + `"}]`, ""},
		{"POST /v1/locks/new?session=" + session, long, ""},
	} {
		require.Equal(t, "full", a.expect(507, r.line, r.body, r.header).fields["reason"], r.line)
	}
	a.requireValue("k", "1")
	a.expect(404, "GET /v1/kv/new", "")
}
