package connections

import (
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// unusedListener can only be closed.
type unusedListener struct{ net.Listener }

func (unusedListener) Close() error { return nil }

// One token can fill the server. That must not fail the next request on another's connection.
func TestFullServerClosesOnlyConnectionsThatStayUnused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var server http.Server
		l := newListener(unusedListener{}, withMaxOpen(3))
		defer l.Close()
		l.Attach(&server)
		open := func(state http.ConnState) *connection {
			require.NoError(t, l.takeSlot())
			end, _ := net.Pipe()
			c := &connection{Conn: end, listener: l, header: l.headers.NewClaim(anonymous)}
			server.ConnState(c, state)
			return c
		}
		silent, idle := open(http.StateNew), open(http.StateIdle)
		time.Sleep(minIdleTime / 2) // the time is simulated
		reused, began := open(http.StateIdle), time.Now()
		go func() {
			time.Sleep(minIdleTime / 4)
			w := httptest.NewRecorder()
			release, _ := l.Admit(w, httptest.NewRequest(http.MethodGet, "/", nil), anonymous)
			release()
			if w.Header().Get("Connection") != "close" {
				t.Error("a full server keeps the connection of a request")
			}
		}()
		open(http.StateActive)
		require.Equal(t, minIdleTime/2, time.Since(began))
		require.Equal(t, []bool{false, true, false}, []bool{silent.closed, idle.closed, reused.closed})

		server.ConnState(reused, http.StateActive)
		open(http.StateActive)
		require.Equal(t, []bool{true, false}, []bool{silent.closed, reused.closed})
	})
}
