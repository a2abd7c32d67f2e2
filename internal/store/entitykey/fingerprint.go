package entitykey

import (
	"bytes"
	"crypto/md5"
	"slices"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// FingerprintBytes is the size of a fingerprint.
const FingerprintBytes = md5.Size

var nilArgument = termfmt.AppendAtom(nil, "nil")

// Fingerprint returns the hash by which the requests of keyed calls are compared, or "" if the
// request is no term. It is stored, and paxos_kv_entity_fingerprint computes the same, so it must
// never change. It is an MD5, which Erlang has without the application crypto: a caller that forges
// a collision only gets the saved reply for its own key.
func Fingerprint(request any) string {
	encoded, err := term.Encode(request)
	if err == nil {
		encoded, err = term.KeyOfETF(encoded)
	}
	if err != nil {
		return ""
	}
	// A Method sends {Name, nil} where Erlang sends Name.
	if _, arity, rest := termfmt.LeadingAtom(encoded[1:]); arity == 2 && bytes.Equal(rest, nilArgument) {
		const tupleHeaderBytes = 2
		encoded = slices.Concat(encoded[:1], encoded[1+tupleHeaderBytes:len(encoded)-len(rest)])
	}
	hash := md5.Sum(encoded)
	return string(hash[:])
}

// FingerprintKey returns the key whose value is a binary with the fingerprint for a receipt.
// Release 0.6 accepts nothing but the reply in a receipt, and backs up any key with its tag.
// expiresAt is the receipt's deadline, so that a later receipt for the same call key does not
// inherit the fingerprint.
func FingerprintKey(kind etf.Term, id, key string, expiresAt int64) etf.Term {
	return etf.Tuple{receiptTag, kind, []byte(id), []byte(key), expiresAt}
}

// FingerprintExpiresAt returns the deadline of a FingerprintKey. It is later than the receipt's, so
// that a host which has just read the receipt still finds the fingerprint.
func FingerprintExpiresAt(expiresAt int64) int64 { return expiresAt + ClockMargin.Milliseconds() }

// IsReused reports whether a call must be refused because its receipt has a fingerprint, which may
// be "".
func (k CallKey) IsReused(saved string) bool {
	return k.Fingerprint != "" && saved != "" && saved != k.Fingerprint
}
