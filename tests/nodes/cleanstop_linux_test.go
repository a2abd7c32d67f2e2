package nodes

import (
	"bufio"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
)

// httpConn is one HTTP/1.1 connection, on which a test controls when each part is sent.
type httpConn struct {
	t *testing.T
	net.Conn
	responses *bufio.Reader
}

func dialHTTP(t *testing.T, address string) httpConn {
	conn, err := net.Dial("tcp", address)
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })
	require.NoError(t, conn.SetDeadline(time.Now().Add(expect.Timeout)))
	return httpConn{t, conn, bufio.NewReader(conn)}
}

// send sends the head of a request. Its response may be there even if the write fails.
func (c httpConn) send(request string, headers ...string) httpConn {
	head := append([]string{request + " HTTP/1.1", "Host: localhost", "Authorization: Bearer secret"}, headers...)
	_, _ = io.WriteString(c, strings.Join(head, "\r\n")+"\r\n\r\n")
	return c
}

func (c httpConn) receive(status int) *http.Response {
	c.t.Helper()
	response, err := http.ReadResponse(c.responses, nil)
	require.NoError(c.t, err)
	require.Equal(c.t, status, response.StatusCode)
	return response
}

func (c httpConn) body(status int) []byte {
	c.t.Helper()
	body, err := io.ReadAll(c.receive(status).Body)
	require.NoError(c.t, err)
	return body
}

func (c httpConn) openSession() string {
	var session struct{ ID string }
	require.NoError(c.t, json.Unmarshal(c.send("POST /v1/sessions?ttl=1h").body(http.StatusCreated), &session))
	return session.ID
}

func TestEveryHTTPClientGetsAResponseAfterSIGTERM(t *testing.T) {
	t.Parallel()
	at := fmt.Sprintf("127.0.0.1:%d", ports.Free(t, 1)[0])
	node := cluster.New(t, cluster.Setup{Size: 1}).StartShell(1, "--http", at, "--http-write-token", "secret")
	site := cluster.NewSite(t, "http://"+at)
	site.Says("/readyz", http.StatusOK, "ok")

	idle := dialHTTP(t, at)
	idle.send("POST /v1/locks/l?session=" + idle.openSession()).body(http.StatusOK)
	waiter := dialHTTP(t, at).send("POST /v1/locks/l?wait=50s&session=" + idle.openSession())
	watch := dialHTTP(t, at).send("GET /v1/kv/k?watch").receive(http.StatusOK)
	const commit = `[{"op": "set", "key": "k", "value": "v"}]`
	admitted := dialHTTP(t, at).send("POST /v1/commit", "Expect: 100-continue", fmt.Sprint("Content-Length: ", len(commit)))
	admitted.receive(http.StatusContinue)

	require.NoError(t, node.Signal(syscall.SIGTERM))
	require.Contains(t, string(waiter.body(http.StatusServiceUnavailable)), "the node is stopping")
	_, err := io.ReadAll(watch.Body)
	require.NoError(t, err, "the watch ends")
	dialHTTP(t, at).send("GET /readyz").body(http.StatusServiceUnavailable)
	require.True(t, dialHTTP(t, at).send("DELETE /v1/kv/k").receive(http.StatusServiceUnavailable).Close)
	_, err = io.WriteString(admitted, commit)
	require.NoError(t, err)
	admitted.body(http.StatusNoContent)

	// A request may be in flight on an idle connection when the server closes it.
	require.Contains(t, string(idle.body(http.StatusServiceUnavailable)), "the node is stopping")
	require.Zero(t, node.Status())
}

func TestNodeNotifiesSystemd(t *testing.T) {
	t.Parallel()
	address := fmt.Sprintf("@paxoskv-notify-%d", ports.Free(t, 1)[0])
	socket, err := net.ListenPacket("unixgram", address)
	require.NoError(t, err)
	defer socket.Close()
	receive := func() string {
		require.NoError(t, socket.SetDeadline(time.Now().Add(expect.Timeout)))
		message := make([]byte, 4096)
		n, _, err := socket.ReadFrom(message)
		require.NoError(t, err)
		return string(message[:n])
	}
	receiveState := func() (message string) {
		for message = receive(); strings.HasPrefix(message, "STATUS="); {
			message = receive()
		}
		return message
	}

	c := cluster.New(t, cluster.Setup{Env: func(number int) []string {
		if number == 1 {
			return []string{"NOTIFY_SOCKET=" + address}
		}
		return nil
	}})
	first := c.StartShell(1)
	require.Contains(t, receive(), "STATUS=not ready: ")
	c.StartShell(2, "--join", cluster.Name(1))
	c.StartShell(3, "--join", cluster.Name(1))
	require.Contains(t, receiveState(), "READY=1")
	first.Expect("put k 1", "{ok,1}")
	require.NoError(t, first.Signal(syscall.SIGTERM))
	require.Equal(t, "STOPPING=1", receiveState())
}
