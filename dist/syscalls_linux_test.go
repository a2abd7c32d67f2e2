//go:build !race

package dist

import (
	"bytes"
	"io"
	"net"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func tcpPair(t *testing.T) (near, far *net.TCPConn) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	require.NoError(t, err)
	defer l.Close()
	near, err = net.DialTCP("tcp", nil, l.Addr().(*net.TCPAddr))
	require.NoError(t, err)
	far, err = l.AcceptTCP()
	require.NoError(t, err)
	t.Cleanup(func() { near.Close(); far.Close() })
	return near, far
}

// Both return the same bytes and the same errors.
func TestRawAndOrdinarySocketCallsAgree(t *testing.T) {
	ends := map[error]func(near, far *net.TCPConn){
		io.EOF:             func(_, far *net.TCPConn) { far.Close() },
		syscall.ECONNRESET: func(_, far *net.TCPConn) { far.SetLinger(0); far.Close() },
		net.ErrClosed:      func(near, _ *net.TCPConn) { near.Close() },
	}
	defer inSpan.Store(false)
	for _, busy := range []bool{false, true} {
		for want, end := range ends {
			inSpan.Store(busy)
			near, far := tcpPair(t)
			read, got := countingReader{reader(near), new(atomic.Uint64)}, make([]byte, 5)
			require.Equal(t, 5, tryWriter(far, new(atomic.Uint64))([]byte("frame")))
			_, err := io.ReadFull(read, got)
			require.NoError(t, err)
			require.Equal(t, "frame", string(got))
			go end(near, far)
			_, err = read.Read(got)
			require.ErrorIs(t, err, want, "busy: %t", busy)
		}
	}
}

func TestSmallFramesStartSpan(t *testing.T) {
	near, _ := tcpPair(t)
	write := tryWriter(near, new(atomic.Uint64))
	require.Eventually(t, func() bool {
		for range minBusyBytes / callBytes {
			write([]byte{1})
		}
		return inSpan.Load()
	}, time.Minute, time.Millisecond)
}

// The span's timer is what lets the runtime preempt goroutines again. During a span, a full socket
// accepts nothing.
func TestRawCallSpanExpires(t *testing.T) {
	near, _ := tcpPair(t)
	write, frame := tryWriter(near, new(atomic.Uint64)), bytes.Repeat([]byte{1}, minBusyBytes)
	began := false
	for write(frame) > 0 {
		began = began || inSpan.Load()
	}
	require.True(t, began)
	require.Eventually(t, func() bool { return !inSpan.Load() }, time.Minute, time.Millisecond)
}
