package dist_test

import (
	"fmt"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"

	"github.com/paxoskv/paxoskv/dist"
	"github.com/stretchr/testify/require"
)

// contact returns a child's Wire.Contacts entry for a peer.
func contact(c *child, peer string) string {
	c.t.Helper()
	contacts := get[map[string]string](c, "contacts")
	require.Contains(c.t, contacts, peer)
	return contacts[peer]
}

// fullListener returns an address that drops connection attempts: that of a listener whose backlog
// is full.
func fullListener(t testing.TB) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	raw, err := l.(*net.TCPListener).SyscallConn()
	require.NoError(t, err)
	require.NoError(t, raw.Control(func(fd uintptr) { require.NoError(t, syscall.Listen(int(fd), 0)) }))
	expect.Eventually(t, "the listener to be full", func() bool {
		conn, err := net.DialTimeout("tcp", l.Addr().String(), 100*time.Millisecond)
		if err == nil {
			t.Cleanup(func() { conn.Close() })
		}
		return err != nil
	})
	return l.Addr().String()
}

// TestRejectionIsLoggedAndCountedOnBothSides covers rejections between two Go nodes.
func TestContactsClassifiesDialFailures(t *testing.T) {
	t.Parallel()
	port := mapper(t)
	a := startChild(t, childConfig{Name: "a@127.0.0.1", EPMD: port})
	stopped := startChild(t, childConfig{Name: "stopped@127.0.0.1", EPMD: port})
	require.NoError(t, stopped.Signal(syscall.SIGSTOP))
	running := startChild(t, childConfig{Name: "running@127.0.0.1", EPMD: port})
	want := map[string]string{
		running.name:          status.Linked,
		stopped.name:          status.Silent,
		"unknown@127.0.0.1":   status.Absent, // not registered with EPMD
		"closed@127.0.0.1":    status.Absent,
		"full@127.0.0.1":      status.Silent,
		"unmapped@127.0.0.2":  status.Silent, // no EPMD on that host
		"nowhere@no..host":    status.Silent, // a name that no resolver has
		"lost@127.0.0.1":      status.Silent, // at an address of such a name
		"misnamed@127.0.0.1":  status.Refused,
		"different@127.0.0.1": status.Refused, // something else listens there
	}
	other, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { other.Close() })
	go func() {
		for {
			conn, err := other.Accept()
			if err != nil {
				return
			}
			conn.Write([]byte("HTTP/1.1 400 Bad Request\r\n\r\n"))
			conn.Close()
		}
	}()
	for name, address := range map[string]string{
		"closed@127.0.0.1": fmt.Sprintf("127.0.0.1:%d", ports.One(t)), "full@127.0.0.1": fullListener(t),
		"misnamed@127.0.0.1": running.address(), "lost@127.0.0.1": "no..host:1",
		"different@127.0.0.1": other.Addr().String(),
	} {
		a.do(nil, "address", name, address)
	}
	for name := range want {
		a.do(nil, "connect", name)
	}
	var got map[string]string
	for name := range want { // under load the first attempt at any node may time out
		expect.Eventually(t, name+" to be "+want[name], func() bool {
			a.do(&got, "contacts")
			return got[name] == want[name]
		})
	}
	require.Len(t, got, len(want))
	require.Equal(t, []string{running.name}, names(a))
	require.Regexp(t, dist.ErrWrongName.Error()+".*misnamed@127.0.0.1.*running@127.0.0.1",
		get[map[string]string](a, "trouble")["misnamed@127.0.0.1"])
	running.Kill()
	expect.Eventually(t, "news", func() bool { return contact(a, running.name) == status.Absent })
	a.do(nil, "disconnect", running.name)
	require.NotContains(t, get[map[string]string](a, "contacts"), running.name, "nobody asks for it")
}

// The Go node reports a rejection whichever side dials.
func TestContactsReportsErlangCookieMismatch(t *testing.T) {
	t.Parallel()
	eachOTP(t, func(t *testing.T, o beam.OTP) {
		port := mapper(t)
		e := beam.StartErlang(t, o, "e@127.0.0.1", network(port))
		g := startChild(t, childConfig{Name: "g@127.0.0.1", EPMD: port, Cookie: "another"})
		g.do(nil, "connect", e.Name)
		expect.Eventually(t, "the Go node to learn it", func() bool { return contact(g, e.Name) == status.Refused })

		deaf := startChild(t, childConfig{Name: "deaf@127.0.0.1", EPMD: port, Cookie: "another"})
		deaf.do(nil, "address", e.Name, fullListener(t))
		deaf.do(nil, "connect", e.Name)
		expect.Eventually(t, "silence", func() bool { return contact(deaf, e.Name) == status.Silent })
		require.Equal(t, "pang", e.Eval("net_adm:ping('%s')", deaf.name))
		require.Equal(t, status.Refused, contact(deaf, e.Name))
	})
}
