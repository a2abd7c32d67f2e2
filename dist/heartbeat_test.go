package dist

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/frame"
	"github.com/paxoskv/paxoskv/dist/internal/shake"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

func TestFollowerProbesOnlyIfPeerStopsProbing(t *testing.T) {
	v := newLiveness(minBeats, true)
	probe, tick, _ := v.beat(0, 0, false, 1)
	require.False(t, probe || tick, "the peer is given a beat to probe")
	probe, _, _ = v.beat(0, 0, false, 1)
	require.True(t, probe, "it did not")
}

// With any silence timeout, an Erlang node receives traffic twice per net_ticktime.
func TestBeatsFitErlangTickTime(t *testing.T) {
	for silence, want := range map[time.Duration]struct {
		every time.Duration
		n     int
	}{
		time.Second:      {200 * time.Millisecond, 5},
		5 * time.Second:  {time.Second, 5},
		time.Minute:      {12 * time.Second, 5},
		61 * time.Second: {61 * time.Second / 6, 6},
		time.Hour:        {12 * time.Second, 300},
	} {
		every, n := beatSchedule(silence)
		require.Equal(t, want.every, every, silence)
		require.Equal(t, want.n, n, silence)
	}
}

func TestLooseConnectionTimesOutLaterUnlessMonitored(t *testing.T) {
	w := lonelyWire(t)
	defer w.stop()
	l := newConnection(w, scripted{}, shake.Name{Name: "p@h", Flags: shake.Announced}, false)
	w.table.change("p@h", func(s *peerState) { s.connection = l })
	require.False(t, l.isLoose(), "not before it is eased")
	w.Ease(func(peer string) (follows, loose bool) { return false, peer == "p@h" })
	require.True(t, l.isLoose())
	for range minBeats - 2 {
		l.beat()
	}
	require.NoError(t, l.Monitor(etf.Pid{}, etf.Pid{Node: "p@h"}, etf.Ref{}))
	require.False(t, l.isLoose(), "a process waits for its end")
	for range minBeats - 2 {
		l.beat()
		require.False(t, l.isClosed(), "the long beats do not count")
	}
	l.beat()
	require.True(t, l.isClosed())
	require.ErrorIs(t, context.Cause(l.ctx), ErrSilent)
}

// Neither a probe nor its reply wakes the writer.
func TestProbesAreWrittenInline(t *testing.T) {
	w := lonelyWire(t)
	defer w.stop()
	here, there := connected(t)
	self := shake.Name{Name: w.name}
	links := []*connection{newConnection(w, here, self, true), newConnection(w, there, self, false)}
	deliver := func(l *connection) {
		require.NoError(t, l.conn.SetReadDeadline(time.Now().Add(20*time.Second)))
		b, _, err := frame.NewScanner(l.conn, 1<<20).Next()
		require.NoError(t, err)
		require.NoError(t, l.handle(b, false))
	}
	links[0].beat()
	deliver(links[1])
	deliver(links[0])
}

// The kernel accepts more data only after a third of a full buffer drains, which must not look like
// a stall.
func TestSlowReaderStaysConnected(t *testing.T) {
	w := lonelyWire(t)
	defer w.stop()
	here, there := connected(t)
	require.NoError(t, there.(*net.TCPConn).SetReadBuffer(64<<10))
	l := newConnection(w, here, shake.Name{Name: "p@h", Nonce: shake.Nonce{1}}, true)
	defer l.close(ErrStopped)
	go l.write()
	for range 16 {
		require.NoError(t, l.writeFrame(make([]byte, 1<<20)))
	}
	for range 20 {
		_, err := io.CopyN(io.Discard, there, 128<<10)
		require.NoError(t, err)
		l.bytesIn.Add(1)
		l.beat()
		require.NoError(t, context.Cause(l.ctx))
	}
	taken := func() uint64 { return l.bytesOut.Load() - uint64(unackedBytes(l.conn)) }
	for last, still := taken(), 0; still < minBeats; still++ { // now it does not, but the kernel goes on for a moment
		l.bytesIn.Add(1)
		l.beat()
		if now := taken(); now != last {
			last, still = now, -1
		}
	}
	require.ErrorIs(t, context.Cause(l.ctx), ErrStalled)
}

// connected are the two ends of a connection.
func connected(t *testing.T) (here, there net.Conn) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer listener.Close()
	here, err = net.Dial("tcp", listener.Addr().String())
	require.NoError(t, err)
	there, err = listener.Accept()
	require.NoError(t, err)
	t.Cleanup(func() { here.Close(); there.Close() })
	return here, there
}
