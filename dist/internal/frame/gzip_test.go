package frame_test

import (
	"bytes"
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/dist/internal/frame"
)

func TestDecompressChecksTheClaimedSize(t *testing.T) {
	plain := append(bytes.Clone(frame.Header), make([]byte, 5000)...)
	packed := frame.Compress(append(make([]byte, 4), plain...), 6)[4:]
	got, err := frame.Decompress(packed, len(plain))
	require.NoError(t, err)
	require.Equal(t, plain, got)

	_, err = frame.Decompress(packed, len(plain)-1)
	require.ErrorIs(t, err, frame.ErrTooLarge)
	for length := len(frame.CompressedHeader); length < len(packed); length++ {
		_, err = frame.Decompress(packed[:length], len(plain))
		require.ErrorIs(t, err, frame.ErrCompressed)
	}
	for _, claim := range []uint32{4999, 5001} {
		binary.BigEndian.PutUint32(packed[len(frame.CompressedHeader):], claim)
		_, err = frame.Decompress(packed, 1<<20)
		require.ErrorIs(t, err, frame.ErrCompressed)
	}
}
