package entitykey

import (
	"crypto/md5"
	"math"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

// Fingerprints are stored, so the hashed bytes must never change.
func TestFingerprintHashesCanonicalEncoding(t *testing.T) {
	hash := func(encoded string) string {
		sum := md5.Sum([]byte(encoded))
		return string(sum[:])
	}
	const sorted = "\x83h\x02w\x04bookt\x00\x00\x00\x02w\x01aa\x01w\x01ba\x02"
	const unsortedLatin1 = "\x83h\x02d\x00\x04bookt\x00\x00\x00\x02d\x00\x01bb\x00\x00\x00\x02d\x00\x01aa\x01"
	require.Equal(t, hash(sorted), Fingerprint(term.Raw(sorted)))
	require.Equal(t, hash(sorted), Fingerprint(term.Raw(unsortedLatin1)))
	require.Equal(t, hash("\x83w\x04book"), Fingerprint(etf.Atom("book")))
	require.Equal(t, hash("\x83w\x04book"), Fingerprint(etf.Tuple{etf.Atom("book"), etf.Atom("nil")}))
	require.Empty(t, Fingerprint(math.NaN()))
}
