package dist

import (
	"bytes"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/shake"

	"github.com/stretchr/testify/require"
)

// Each line has the number of occurrences.
func TestRepeatedRejectionIsLoggedOncePerMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, log := loud(t)
		defer w.stop()
		for range 121 {
			w.recordRejection(shake.Name{Name: "a@h"}, &net.TCPAddr{}, fmt.Errorf("%w: a@h", ErrCookie))
			time.Sleep(time.Second)
		}
		w.recordRejection(shake.Name{Name: "b@h"}, &net.TCPAddr{}, fmt.Errorf("%w: b@h", ErrCookie))
		var times []string
		for line := range strings.Lines(log.String()) {
			_, peer, _ := strings.Cut(line, "wrong cookie: ")
			times = append(times, strings.TrimSpace(peer))
		}
		require.Equal(t, []string{`a@h" times=1`, `a@h" times=60`, `a@h" times=60`, `b@h" times=1`}, times)
		for i := range 3 * maxRejections {
			w.recordRejection(shake.Name{Name: fmt.Sprint(i, "@h")}, &net.TCPAddr{}, ErrCookie)
			require.LessOrEqual(t, len(w.rejections.seen), maxRejections)
		}
	})
}

// Commands (one attempt), Erlang nodes and port checks are omitted, and entries expire.
func TestKnocksListsRepeatedlyRejectedGoNodes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := lonelyWire(t)
		defer w.stop()
		from := &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 5}
		node := func(name string) shake.Name { return shake.Name{Name: name, Nonce: shake.Nonce{1}} }
		wrong := fmt.Errorf("%w: x", ErrCookie)
		alert := handshakeError(&net.OpError{Op: "remote error", Err: errors.New("tls: unknown certificate authority")})
		for i := range 2 {
			for _, k := range []struct {
				who shake.Name
				err error
			}{{node("a@h"), wrong}, {shake.Name{Name: "erlang@h"}, wrong}, {node(fmt.Sprintf("command%d@h", i)), wrong},
				{node("twin@h"), duplicateNameError{}}, {shake.Name{}, handshakeError(io.EOF)}, {shake.Name{}, alert}} {
				w.recordRejection(k.who, from, k.err)
			}
		}
		require.Equal(t, map[string]error{"a@h": wrong, "a node at 127.0.0.1": alert}, w.Knocks())
		time.Sleep(2 * w.rejectionTTL())
		require.Empty(t, w.Knocks(), "they do not come any more")
		w.recordRejection(node("a@h"), from, wrong)
		require.Empty(t, w.Knocks(), "once is not again and again")
	})
}

func TestErrorsOfErlangPeersAreMarkedStoreless(t *testing.T) {
	var marked interface{ Storeless() }
	err := markIfErlang(shake.Name{Name: "erlang@h"}, ErrCookie)
	require.ErrorIs(t, err, ErrCookie)
	require.ErrorAs(t, err, &marked)
	for _, them := range []shake.Name{{Name: "go@h", Nonce: shake.Nonce{1}}, {}} { // or not known yet
		require.False(t, errors.As(markIfErlang(them, ErrCookie), &marked))
	}
}

// The dial errors alternate during a partition.
func TestPartitionIsLoggedOncePerPeer(t *testing.T) {
	w, log := loud(t)
	defer w.stop()
	require.NoError(t, w.Connect("b@h"))
	said := ""
	for range 10 {
		for _, err := range []error{syscall.EHOSTUNREACH, errors.New("i/o timeout")} {
			said = w.recordDialFailure("b@h", &net.OpError{Op: "dial", Err: err}, said)
		}
	}
	require.Equal(t, 1, strings.Count(log.String(), "cannot connect to peer"), log)
	w.recordDialFailure("b@h", &net.OpError{Op: "dial", Err: syscall.ECONNREFUSED}, said)
	require.Equal(t, 2, strings.Count(log.String(), "cannot connect to peer"), "it is another trouble")
}

func TestTransientConnectionsAreNotLogged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, log := loud(t)
		defer w.stop()
		l := newConnection(w, scripted{}, shake.Name{Name: "client1@h", Flags: shake.Announced}, false)
		down := l.logUp()
		time.Sleep(transientConnection / 2)
		down()
		time.Sleep(transientConnection)
		synctest.Wait()
		require.Empty(t, log.String())
		down = l.logUp()
		time.Sleep(2 * transientConnection)
		synctest.Wait()
		require.Contains(t, log.String(), "connection up")
		down()
		require.Contains(t, log.String(), "connection down")
	})
}

// loud returns a Wire and its captured log.
func loud(t *testing.T) (*Wire, *bytes.Buffer) {
	w, log := lonelyWire(t), new(bytes.Buffer)
	w.log = slog.New(slog.NewTextHandler(log, nil))
	w.limited = w.log
	return w, log
}

func TestLogQuotaLimitsLinesPerSecond(t *testing.T) {
	b := logQuota{}
	now := time.Unix(1000, 0)
	passed := 0
	for range 100 {
		if b.spend(now) {
			passed++
		}
	}
	require.Equal(t, linesPerSecond, passed)
	require.True(t, b.spend(now.Add(time.Second)))
}

func TestErrorKeyIgnoresPortsAndTimes(t *testing.T) {
	reset := func(port int) error {
		return &net.OpError{Op: "read", Net: "tcp", Source: &net.TCPAddr{IP: net.IPv6loopback, Port: 4000},
			Addr: &net.TCPAddr{IP: net.IPv4(10, 0, 0, 1), Port: port}, Err: syscall.ECONNRESET}
	}
	require.Equal(t, errorKey(reset(51234)), errorKey(reset(51236)))
	expired := func(now string) error {
		return x509.CertificateInvalidError{Reason: x509.Expired, Detail: "current time " + now + " is after 2026-01-01T00:00:00Z"}
	}
	require.Equal(t, errorKey(expired("2026-01-02T03:04:05Z")), errorKey(expired("2026-01-02T03:04:06Z")))
	require.NotEqual(t, errorKey(fmt.Errorf("%w: node1@10.0.0.1", ErrCookie)), errorKey(fmt.Errorf("%w: node2@10.0.0.1", ErrCookie)))
}
