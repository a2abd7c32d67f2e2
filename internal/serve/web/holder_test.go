package web_test

import (
	"fmt"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

func TestHolderOfLockIsReadAsText(t *testing.T) {
	t.Parallel()
	parts.Long(t)
	kv := apptest.Cluster(t, 1).Store(0)
	a := api{t, kv.WritableHandler(writeToken)}
	node := a.expect(200, "GET /v1/status", "").fields["node"].(string)
	for i, c := range []struct {
		holder *paxoskv.Store
		want   string
	}{
		{kv, node}, // an atom, as for a lock of Erlang
		{kv.WithValue("Zoë:80"), "Zoë:80"},
		{kv.WithValue(etf.Charlist("čšž")), "čšž"},
		{kv.WithValue([]int{1, 2}), "[1,2]"},
		{kv.WithValue(etf.Tuple{etf.Atom("host"), 80}), "{host,80}"},
	} {
		key := fmt.Sprint(i)
		lock, err := c.holder.Lock(t.Context(), []byte(key))
		require.NoError(t, err)
		a.requireValue(key, c.want)
		a.expect(200, `GET /v1/key?raw&key=<<"`+key+`">>`, "")
		event := a.stream("GET /v1/events?key="+key, "TextEvent").expect("chosen")
		for _, entry := range []object{event, a.listText("prefix=" + key)[0]} {
			require.Equal(t, c.want, entry["value"])
			require.NotEmpty(t, entry["value_term"], "as in release 0.4")
		}
		a.expect(423, "PUT /v1/kv/"+key, c.want)
		lock.Unlock()
	}
}
