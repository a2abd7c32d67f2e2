package dist

import (
	"bytes"
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestQueueKeepsOrderAndBytes(t *testing.T) {
	q := newQueue(1 << 20)
	large := make([]byte, chunkSize)
	for i := range 100 {
		taken, err := q.push([]byte{byte(i)}, true)
		require.NoError(t, err)
		require.False(t, taken)
	}
	taken, err := q.push(large, false)
	require.NoError(t, err)
	require.True(t, taken)
	q.push([]byte{100}, false)
	require.False(t, q.waiting() == 0)
	out := drain(q)
	require.Len(t, out, 101+len(large))
	for i := range 100 {
		require.Equal(t, byte(i), out[i])
	}
	require.Equal(t, byte(100), out[len(out)-1])
	require.True(t, q.waiting() == 0)
	require.Empty(t, q.take(nil))
}

// drain writes everything that waits.
func drain(q *queue) (out []byte) {
	for chunks := q.take(nil); len(chunks) > 0; chunks = q.take(nil) {
		for _, chunk := range chunks {
			out = append(out, chunk...)
			q.written(chunk)
		}
	}
	return out
}

// Process messages wait behind the fragments, to stay in order.
func TestAppFramesOvertakeFragmentedMessage(t *testing.T) {
	q := newQueue(1 << 30)
	q.canFragment = true
	own := func(text string, n int) {
		require.NoError(t, q.write(append([]byte{0, 0, 0, 0, appFrameTag}, bytes.Repeat([]byte(text), n)...)))
	}
	q.push(append([]byte("LLLL\x83D\x00"), make([]byte, 300_000)...), false)
	q.push([]byte("after"), false)
	require.Len(t, q.take(nil), 1)
	own("soon", 1)
	own("long", 500_000)
	out := drain(q)
	require.Less(t, bytes.Index(out, []byte("soon")), 100)
	require.Less(t, bytes.Index(out, []byte("longlong")), 100_000)
	require.Greater(t, bytes.Index(out, []byte("after")), 200_000)
	require.Negative(t, bytes.Index(out, []byte("LLLL")), "the old length is gone")
	require.Equal(t, chunkSize, q.waiting(), "all but the chunk that this test took first")
	require.Empty(t, q.streams[messageStream])
}

func TestQueueIsBounded(t *testing.T) {
	q := newQueue(10)
	_, err := q.push(make([]byte, 50), false)
	require.NoError(t, err, "one frame always passes, however large")
	_, err = q.push([]byte{1}, false)
	require.ErrorIs(t, err, errQueueFull)
	chunks := q.take(nil)
	_, err = q.push([]byte{1}, false)
	require.ErrorIs(t, err, errQueueFull, "what is being written still counts")
	q.written(chunks[0])
	_, err = q.push([]byte{1}, false)
	require.NoError(t, err)
	q.close()
	_, err = q.push([]byte{1}, false)
	require.ErrorIs(t, err, errQueueClosed)
}

// socket keeps what is written to it. Two must never write at once.
type socket struct {
	net.Conn
	mu  sync.Mutex
	out []byte
}

func (s *socket) Write(b []byte) (int, error) {
	if !s.mu.TryLock() {
		panic("two write at once")
	}
	defer s.mu.Unlock()
	s.out = append(s.out, b...)
	return len(b), nil
}

// Senders write inline, concurrently with the writer, to a socket that accepts partial writes.
// Every byte arrives once, in order for each sender.
func TestInlineWritesKeepOrder(t *testing.T) {
	const senders, each = 4, 3000
	s := &socket{}
	l := &connection{conn: s, queue: newQueue(1 << 30)}
	l.ctx, l.cancel = context.WithCancelCause(t.Context())
	tries := 0
	l.queue.try = func(b []byte) int {
		tries++
		n, _ := s.Write(b[:len(b)*(tries%3)/2])
		return n
	}
	go l.write()
	var group sync.WaitGroup
	for sender := range senders {
		group.Go(func() {
			for i := range each {
				l.queue.push([]byte{byte(sender), byte(i), byte(i >> 8)}, true)
				if i%7 == 0 {
					time.Sleep(burstGap)
				}
			}
		})
	}
	group.Wait()
	require.Eventually(t, func() bool { return l.queue.waiting() == 0 }, 20*time.Second, time.Millisecond)
	next := [senders]int{}
	require.Len(t, s.out, senders*each*3)
	for b := range slices.Chunk(s.out, 3) {
		require.Equal(t, next[b[0]], int(b[1])|int(b[2])<<8)
		next[b[0]]++
	}
	require.NotZero(t, tries)
}

// A node with many peers sends all its ticks at once. If they were queued, each would occupy a
// chunk.
func TestTicksAllocateNoChunk(t *testing.T) {
	l := &connection{queue: newQueue(1 << 20), liveness: newLiveness(minBeats, true)}
	var out []byte
	l.queue.try = func(b []byte) int { out = append(out, b...); return len(b) }
	l.bytesIn.Store(1)
	l.beat()
	require.Equal(t, tickFrame, out)
	require.Empty(t, drain(l.queue))
}
