package request_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/paxos/watch"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

func TestNoValueReplacesStubWithUndefined(t *testing.T) {
	stub := paxos.Entry{StubBytes: 1000}
	r, err := request.Parse(tuple{atom("get"), "k", list{atom("no_value")}}, false)
	require.NoError(t, err)
	require.Equal(t, tuple{atom("ok"), atom("undefined")}, r.(request.Get).Reply(bucket.Answer{Entry: stub}, nil))

	r, err = request.Parse(tuple{atom("keys"), list{atom("entries"), atom("no_value")}}, false)
	require.NoError(t, err)
	reply := r.(request.Keys).Reply([]watch.Event{watch.EventOf("\x01B\x83a\x01", &stub)})
	require.Equal(t, atom("undefined"), reply.(tuple)[1].(list)[0].(tuple)[1])
}
