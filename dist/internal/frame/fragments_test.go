package frame_test

import (
	"bytes"
	"encoding/binary"
	"sync/atomic"
	"testing"

	"github.com/paxoskv/paxoskv/dist/internal/frame"

	"github.com/stretchr/testify/require"
)

func message(n int) []byte {
	b := make([]byte, n)
	for i := range b {
		b[i] = byte(i >> 3)
	}
	return b
}

func TestInterleavedFragmentsAreReassembled(t *testing.T) {
	const size = 100
	for _, n := range []int{1, 76, 77, 78, 154, 155, 1000} {
		var want int
		cut := []*frame.Fragments{frame.Split(message(n), 1, size), frame.Split(message(500), 2, size)}
		for _, f := range cut {
			want += f.Bytes()
		}
		j, more := frame.NewJoiner(1100), []bool{true, true}
		got := map[int][]byte{}
		for turn := 0; more[0] || more[1]; turn++ {
			i := turn % 2
			if !more[i] {
				continue
			}
			var b []byte
			b, more[i] = cut[i].Next(nil)
			require.LessOrEqual(t, len(b), size)
			require.Equal(t, len(b)-4, int(binary.BigEndian.Uint32(b)))
			require.True(t, frame.IsFragment(b[4:]))
			want -= len(b)
			whole, err := j.Join(b[4:])
			require.NoError(t, err)
			require.Equal(t, !more[i], whole != nil)
			if whole != nil {
				got[i] = whole
			}
		}
		require.Zero(t, want, "the bytes were counted right")
		require.Equal(t, append(bytes.Clone(frame.Header), message(n)...), got[0])
		require.Equal(t, append(bytes.Clone(frame.Header), message(500)...), got[1])
	}
}

// The example is from OTP's documentation, without an atom cache.
func TestFragmentsMatchOTPExample(t *testing.T) {
	f := frame.Split([]byte("control and message"), 0x2a800000553, 4+19+10)
	first, more := f.Next(nil)
	require.True(t, more)
	require.Equal(t, "\x00\x00\x00\x1d\x83E\x00\x00\x02\xa8\x00\x00\x05\x53\x00\x00\x00\x00\x00\x00\x00\x02\x00control an", string(first))
	second, more := f.Next(nil)
	require.False(t, more)
	require.Equal(t, "\x00\x00\x00\x1b\x83F\x00\x00\x02\xa8\x00\x00\x05\x53\x00\x00\x00\x00\x00\x00\x00\x01d message", string(second))
}

func fragment(tag byte, number, left uint64, rest string) []byte {
	b := binary.BigEndian.AppendUint64([]byte{131, tag}, number)
	return append(binary.BigEndian.AppendUint64(b, left), rest...)
}

func TestJoinRejectsInvalidSequences(t *testing.T) {
	for name, bad := range map[string][][]byte{
		"cut short":         {{131, 69, 0, 0}},
		"none begun":        {fragment(70, 1, 1, "x")},
		"begun twice":       {fragment(69, 1, 3, "\x00x"), fragment(69, 1, 3, "\x00x")},
		"one left out":      {fragment(69, 1, 3, "\x00x"), fragment(70, 1, 1, "x")},
		"none left":         {fragment(69, 1, 0, "\x00x")},
		"with cached atoms": {fragment(69, 1, 1, "\x01x")},
		"of no bytes":       {fragment(69, 1, 1, "\x00")},
	} {
		t.Run(name, func(t *testing.T) {
			j := frame.NewJoiner(1000)
			for i, b := range bad {
				whole, err := j.Join(b)
				require.Nil(t, whole)
				require.Equal(t, i == len(bad)-1, err != nil)
				if err != nil {
					require.ErrorIs(t, err, frame.ErrFragments)
				}
			}
		})
	}
}

// An Erlang node may have one fragmented message in flight for each of its processes.
func TestJoinerLimitsSizeButNotCount(t *testing.T) {
	part := string(message(60))
	j := frame.NewJoiner(100)
	_, err := j.Join(fragment(69, 1, 9, "\x00"+part))
	require.NoError(t, err)
	_, err = j.Join(fragment(70, 1, 8, part))
	require.ErrorIs(t, err, frame.ErrTooLarge)
	j = frame.NewJoiner(100)
	for n := range uint64(1000) {
		_, err = j.Join(fragment(69, n, 2, "\x00"+part))
		require.NoError(t, err)
	}
	for n := range uint64(1000) {
		whole, err := j.Join(fragment(70, n, 1, "end"))
		require.NoError(t, err)
		require.Equal(t, string(frame.Header)+part+"end", string(whole))
	}
}

// Of interleaved messages, those with a substitute are replaced while the others take too much
// memory.
func TestInterleavedMessagesAreShedBeyondLimit(t *testing.T) {
	const count, size, limit, kept = 20, 10_000, 25_000, 0
	var buffered atomic.Int64
	j, begun := frame.NewJoiner(2*size), 0
	j.Shed(&buffered, func([]byte) *frame.Substitute {
		begun++
		if begun-1 == kept {
			return nil
		}
		return &frame.Substitute{Message: []byte("shed"), Limit: limit}
	})
	var senders []*frame.Fragments
	for number := range count {
		senders = append(senders, frame.Split(message(size), uint64(number), 100))
	}
	joined := make([][]byte, count)
	for more := true; more; {
		for i, sender := range senders {
			var fragment []byte
			var err error
			fragment, more = sender.Next(nil)
			joined[i], err = j.Join(fragment[4:])
			require.NoError(t, err)
			require.Less(t, buffered.Load(), int64(limit+3*size))
		}
	}
	whole := append(bytes.Clone(frame.Header), message(size)...)
	require.Equal(t, whole, joined[kept])
	outcomes := map[string]bool{}
	for _, m := range joined[kept+1:] {
		outcomes[string(m)] = true
	}
	require.Equal(t, map[string]bool{"shed": true, string(whole): true}, outcomes)
	require.Zero(t, buffered.Load())

	first, _ := frame.Split(message(size), count, 100).Next(nil)
	_, err := j.Join(first[4:])
	require.NoError(t, err)
	j.Close()
	require.Zero(t, buffered.Load())
}
