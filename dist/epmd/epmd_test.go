package epmd_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/ports"

	"github.com/stretchr/testify/require"
)

// patience is how long a test waits for something that must happen.
const patience = 10 * time.Second

// freeAddress returns a free address.
func freeAddress(t *testing.T) string {
	t.Helper()
	return fmt.Sprintf("127.0.0.1:%d", ports.One(t))
}

// eachServer runs a test against the embedded server and, if Erlang is required, against OTP's
// EPMD.
func eachServer(t *testing.T, f func(t *testing.T, addr string)) {
	t.Run("own", func(t *testing.T) {
		f(t, server(t, plain))
	})
	t.Run("original", func(t *testing.T) {
		parts.Need(t, parts.Erlang)
		addr := freeAddress(t)
		_, port, _ := net.SplitHostPort(addr)
		cmd := exec.Command("epmd", "-port", port, "-address", "127.0.0.1")
		require.NoError(t, cmd.Start())
		t.Cleanup(func() { cmd.Process.Kill(); cmd.Wait() })
		expect.Eventually(t, "epmd to listen", func() bool {
			conn, err := net.Dial("tcp", addr)
			if err == nil {
				conn.Close()
			}
			return err == nil
		})
		f(t, addr)
	})
}

func TestRegisterAndLookup(t *testing.T) {
	eachServer(t, func(t *testing.T, addr string) {
		ctx := context.Background()
		_, err := epmd.Lookup(ctx, addr, "n")
		require.ErrorIs(t, err, epmd.ErrUnknownNode)
		conn, err := epmd.Register(ctx, addr, epmd.Entry{Name: "n", Port: 4711, Hidden: true})
		require.NoError(t, err)
		port, err := epmd.Lookup(ctx, addr, "n")
		require.NoError(t, err)
		require.Equal(t, uint16(4711), port)
		_, err = epmd.Register(ctx, addr, epmd.Entry{Name: "n", Port: 1})
		require.ErrorIs(t, err, epmd.ErrNameTaken)
		conn.Close()
		expect.Eventually(t, "the name to be free", func() bool {
			again, err := epmd.Register(ctx, addr, epmd.Entry{Name: "n", Port: 2})
			if err == nil {
				again.Close()
			}
			return err == nil
		})
	})
}

func TestNamesListsRegisteredNodes(t *testing.T) {
	eachServer(t, func(t *testing.T, addr string) {
		conn, err := epmd.Register(context.Background(), addr, epmd.Entry{Name: "n", Port: 4711})
		require.NoError(t, err)
		defer conn.Close()
		ask, err := net.Dial("tcp", addr)
		require.NoError(t, err)
		defer ask.Close()
		ask.Write([]byte{0, 1, 110})
		answer, err := io.ReadAll(ask)
		require.NoError(t, err)
		_, port, _ := net.SplitHostPort(addr)
		number, _ := strconv.Atoi(port)
		require.Equal(t, []byte{0, 0, byte(number >> 8), byte(number)}, answer[:4])
		require.Equal(t, "name n at port 4711\n", string(answer[4:]))

		second, err := epmd.Register(context.Background(), addr, epmd.Entry{Name: "m-2", Port: 4712})
		require.NoError(t, err)
		defer second.Close()
		entries, err := epmd.Names(context.Background(), addr)
		require.NoError(t, err)
		require.ElementsMatch(t, []epmd.Entry{{Name: "n", Port: 4711}, {Name: "m-2", Port: 4712}}, entries)
	})
}

func TestClientFailsOnMalformedOrMissingReply(t *testing.T) {
	t.Parallel()
	for _, rude := range []string{"", "w", "w\x00", "w\x00\x01", "v", "x\x00", "w\x00" + strings.Repeat("x", 5000), "silent"} {
		t.Run(fmt.Sprintf("%.4q", rude), func(t *testing.T) {
			l, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			t.Cleanup(func() { l.Close() })
			go func() {
				for {
					conn, err := l.Accept()
					if err != nil {
						return
					}
					if rude == "silent" {
						continue
					}
					conn.Write([]byte(rude))
					conn.Close()
				}
			}()
			start := time.Now()
			_, err = epmd.Lookup(context.Background(), l.Addr().String(), "n")
			require.Error(t, err)
			_, err = epmd.Register(context.Background(), l.Addr().String(), epmd.Entry{Name: "n"})
			require.Error(t, err)
			_, err = epmd.Names(context.Background(), l.Addr().String())
			require.Error(t, err)
			require.Less(t, time.Since(start), 5*time.Second, "every step has a deadline")
		})
	}
}

// A query to a stopping EPMD gets its successor's reply, once the node has registered there.
func TestQueryRetriesAcrossFailover(t *testing.T) {
	for name, ask := range map[string]func(addr string) error{
		"lookup": func(addr string) error {
			port, err := epmd.Lookup(t.Context(), addr, "n")
			require.EqualValues(t, 4711, port)
			return err
		},
		"names": func(addr string) error { _, err := epmd.Names(t.Context(), addr); return err },
	} {
		t.Run(name, func(t *testing.T) {
			l, err := net.Listen("tcp", freeAddress(t))
			require.NoError(t, err)
			addr, next := l.Addr().String(), make(chan *epmd.Server, 1)
			go func() {
				defer close(next)
				conn, _ := l.Accept()
				l.Close()
				_ = conn.(*net.TCPConn).SetLinger(0) // the other side gets a reset
				conn.Close()
				l, err := net.Listen("tcp", addr)
				if err != nil {
					t.Error(err)
					return
				}
				next <- epmd.Serve(l)
				if conn, err := epmd.Register(context.Background(), addr, epmd.Entry{Name: "n", Port: 4711}); err != nil {
					t.Error(err)
				} else {
					t.Cleanup(func() { conn.Close() })
				}
			}()
			require.NoError(t, ask(addr))
			(<-next).Close()
			for range next {
			}
		})
	}
}
