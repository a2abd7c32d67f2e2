package epmd_test

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/paxoskv/paxoskv/dist/epmd"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/ports"
	"github.com/paxoskv/paxoskv/tests/support/spawn"

	"github.com/stretchr/testify/require"
)

func TestKeepersReregisterAfterEachFailover(t *testing.T) {
	addr := freeAddress(t)
	type kept struct {
		*epmd.Keeper
		stop context.CancelFunc
	}
	keepers := map[string]kept{}
	add := func(name string) {
		ctx, stop := context.WithCancel(context.Background())
		k := &epmd.Keeper{Addr: addr, ServeAddrs: []string{addr}, Entry: epmd.Entry{Name: name, Port: 7}}
		require.NoError(t, k.Start(ctx))
		keepers[name] = kept{k, stop}
		t.Cleanup(stop)
	}
	for i := range 5 {
		add(fmt.Sprint("n", i))
	}
	for len(keepers) > 1 {
		var serving []string // all are asked before one is stopped: another takes over at once
		for name, k := range keepers {
			if k.Serving() {
				serving = append(serving, name)
			}
		}
		require.Len(t, serving, 1)
		server := keepers[serving[0]]
		delete(keepers, serving[0])
		server.stop()
		server.Wait()
		for name := range keepers {
			expect.Eventually(t, name+" to be known again", func() bool {
				_, err := epmd.Lookup(context.Background(), addr, name)
				return err == nil
			})
		}
	}
}

// No server runs at first. The owner keeps the name, whichever keeper starts the server.
func TestConcurrentKeepersYieldOneOwnerOfName(t *testing.T) {
	for range 30 {
		addr := freeAddress(t)
		ctx, stop := context.WithCancel(context.Background())
		var keepers []*epmd.Keeper
		var starts sync.WaitGroup
		errs := make([]error, 8)
		for i := range errs {
			k := &epmd.Keeper{Addr: addr, ServeAddrs: []string{addr}, Entry: epmd.Entry{Name: "n", Port: uint16(100 + i)}}
			keepers = append(keepers, k)
			starts.Go(func() { errs[i] = k.Start(ctx) })
		}
		starts.Wait()
		var winner *epmd.Keeper
		for i, err := range errs {
			if err == nil {
				require.Nil(t, winner, "two have the name")
				winner = keepers[i]
				continue
			}
			require.ErrorIs(t, err, epmd.ErrNameTaken)
		}
		require.NotNil(t, winner)
		port, err := epmd.Lookup(ctx, addr, "n")
		require.NoError(t, err)
		require.Equal(t, winner.Entry.Port, port)
		stop()
		winner.Wait()
	}
}

// EPMD has not yet noticed that the previous node with this name has stopped.
func TestImmediateRestartRegisters(t *testing.T) {
	last, conns := make(chan net.Conn, 1), 0
	addr := server(t, func(conn net.Conn) net.Conn {
		conns++
		if conns == 3 { // the second was told that the name is taken
			(<-last).Close()
		}
		return conn
	})
	conn, err := epmd.Register(t.Context(), addr, epmd.Entry{Name: "n", Port: 7})
	require.NoError(t, err)
	last <- conn
	k := &epmd.Keeper{Addr: addr, Entry: epmd.Entry{Name: "n", Port: 8}}
	ctx, stop := context.WithCancel(t.Context())
	require.NoError(t, k.Start(ctx))
	stop()
	k.Wait()
}

// The keeper logs the conflict once, and registers when the name is free.
func TestKeeperWaitsForNameTakenDuringFailover(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	before, addr := epmd.Serve(l), l.Addr().String()
	var log spawn.Logs
	k := &epmd.Keeper{Addr: addr, Entry: epmd.Entry{Name: "n", Port: 8}, Log: slog.New(slog.NewTextHandler(&log, nil))}
	ctx, stop := context.WithCancel(context.Background())
	require.NoError(t, k.Start(ctx))
	before.Close()

	l, err = net.Listen("tcp", addr)
	require.NoError(t, err)
	other, ours := net.Pipe()
	registered := make(chan struct{})
	after := epmd.Serve(&listener{l, func() (net.Conn, error) { // the other node registers first
		if first := ours; first != nil {
			ours = nil
			return first, nil
		}
		<-registered
		return l.Accept()
	}})
	t.Cleanup(after.Close)
	other.Write([]byte("\x00\x0e\x78\x00\x07M\x00\x00\x06\x00\x05\x00\x01n\x00\x00"))
	other.Read(make([]byte, 6))
	close(registered)
	expect.Eventually(t, "the warning", func() bool { return strings.Contains(log.String(), "another node") })
	other.Close()
	expect.Eventually(t, "the name to be the keeper's again", func() bool {
		port, err := epmd.Lookup(context.Background(), addr, "n")
		return err == nil && port == 8
	})
	stop()
	k.Wait()
	require.Equal(t, 1, strings.Count(log.String(), "level=WARN"), log.String())
}

func TestKeeperStartFailsWithoutServer(t *testing.T) {
	k := &epmd.Keeper{Addr: freeAddress(t), Entry: epmd.Entry{Name: "n"}}
	require.Error(t, k.Start(context.Background()))
	require.False(t, k.Serving())
}

// A suspended process owns the port. The keeper logs that process, and registers when it resumes or
// exits.
func TestKeeperStartsDespiteHungEPMD(t *testing.T) {
	t.Parallel()
	for _, goesOn := range []bool{true, false} {
		t.Run(fmt.Sprint("it goes on: ", goesOn), func(t *testing.T) {
			t.Parallel()
			hung, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			port := hung.Addr().(*net.TCPAddr).Port
			var log spawn.Logs
			k, err := epmd.NewKeeper("n@127.0.0.1", "127.0.0.1:7", uint16(port))
			require.NoError(t, err)
			k.Log = slog.New(slog.NewTextHandler(&log, nil))
			ctx, stop := context.WithCancel(context.Background())
			defer k.Wait()
			defer stop()
			require.NoError(t, k.Start(ctx))
			require.Equal(t, 1, strings.Count(log.String(), "level=WARN"), log.String())
			require.Contains(t, log.String(), fmt.Sprintf("process %d (", os.Getpid()))
			if goesOn {
				s := epmd.Serve(hung)
				defer s.Close()
			} else {
				require.NoError(t, hung.Close())
			}
			expect.Eventually(t, "the node to be known", func() bool {
				_, err := epmd.Lookup(ctx, hung.Addr().String(), "n")
				return err == nil
			})
		})
	}
}

func TestKeeperStopsWhileEPMDHangs(t *testing.T) {
	t.Parallel()
	hung, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer hung.Close()
	k := &epmd.Keeper{Addr: hung.Addr().String(), Entry: epmd.Entry{Name: "n", Port: 7}}
	ctx, stop := context.WithCancel(context.Background())
	require.NoError(t, k.Start(ctx))
	stop()
	k.Wait()
}

func TestKeeperErrorNamesOwnerOfPort(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	go func() {
		for {
			conn, err := l.Accept()
			if err != nil {
				return
			}
			conn.Read(make([]byte, 100))
			io.WriteString(conn, "HTTP/1.1 400 Bad Request\r\n\r\n")
			conn.Close()
		}
	}()
	k := &epmd.Keeper{Addr: l.Addr().String(), Entry: epmd.Entry{Name: "n", Port: 7}}
	err = k.Start(context.Background())
	require.ErrorIs(t, err, epmd.ErrProtocol)
	require.ErrorContains(t, err, fmt.Sprint("port ", l.Addr().(*net.TCPAddr).Port))
	require.ErrorContains(t, err, fmt.Sprint("process ", os.Getpid()))
}

// Later nodes on a machine may use other addresses than the node that runs the server. The server
// listens there too, unless ERL_EPMD_ADDRESS restricts it.
func TestServerAddsAddressesOfRegisteredNodes(t *testing.T) {
	for _, given := range []string{"", "127.0.0.1"} {
		t.Run(given, func(t *testing.T) {
			number := ports.One(t)
			start := func(name, host string) (end func()) {
				life, stop := context.WithCancel(t.Context())
				k, err := epmd.NewKeeper(name+"@"+host, host+":7", number)
				require.NoError(t, err)
				require.NoError(t, k.Start(life))
				return func() { stop(); k.Wait() }
			}
			t.Setenv("ERL_EPMD_ADDRESS", given)
			first := start("first", "127.0.0.1")
			t.Setenv("ERL_EPMD_ADDRESS", "")
			defer start("second", "127.0.0.4")()
			finds := func(name string) bool {
				_, err := epmd.Lookup(t.Context(), fmt.Sprintf("127.0.0.4:%d", number), name)
				return err == nil
			}
			require.Equal(t, given == "", finds("first"))
			require.Equal(t, given == "", finds("second"))
			first()
			expect.Eventually(t, "the second to serve", func() bool { return finds("second") })
		})
	}
}

// Loopback includes ::1, where Erlang nodes with IPv6 register. ERL_EPMD_ADDRESS replaces the
// node's address.
func TestServerListensOnLoopbackAndNodeAddress(t *testing.T) {
	for given, at := range map[string]struct{ served, not []string }{
		"":                     {[]string{"127.0.0.1", "::1", "127.0.0.4"}, []string{"127.0.0.5"}},
		"127.0.0.5, 127.0.0.6": {[]string{"127.0.0.1", "::1", "127.0.0.5", "127.0.0.6"}, []string{"127.0.0.4"}},
	} {
		t.Run(given, func(t *testing.T) {
			t.Setenv("ERL_EPMD_ADDRESS", given)
			number := ports.One(t)
			address := func(host string) string { return net.JoinHostPort(host, strconv.Itoa(int(number))) }
			k, err := epmd.NewKeeper("n@127.0.0.4", "127.0.0.4:7", number)
			require.NoError(t, err)
			ctx, stop := context.WithCancel(context.Background())
			defer k.Wait()
			defer stop()
			require.NoError(t, k.Start(ctx))
			for _, host := range at.served {
				port, err := epmd.Lookup(ctx, address(host), "n")
				require.NoError(t, err, host)
				require.EqualValues(t, 7, port)
			}
			for _, host := range at.not {
				_, err := net.Dial("tcp", address(host))
				require.Error(t, err, host)
			}
			conn, err := epmd.Register(ctx, address("::1"), epmd.Entry{Name: "six", Port: 8})
			require.NoError(t, err)
			conn.Close()
		})
	}
}
