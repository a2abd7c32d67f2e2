package entitykey

import (
	"fmt"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/term"
)

const (
	receiptTag = etf.Atom("paxos_kv_entity_receipt")

	// ClockMargin is how long a receipt outlasts its key, and so how far the clocks of the quorum
	// may step back.
	ClockMargin = 30 * time.Second
	// MaxTime is the end of the year 9999, in Unix milliseconds.
	MaxTime = 253402300799999
	// maxCallKeyBytes is the size limit of CallKey.ID.
	maxCallKeyBytes = 256
	// maxRetention is the limit of CallKey.Retention.
	maxRetention = 366 * 24 * time.Hour
)

// CallKey is the key of a keyed call.
type CallKey struct {
	ID string
	// Until is the last time at which the call may begin, in Unix milliseconds. If it is 0, the
	// caller's host chooses the end of the call's timeout.
	Until int64
	// Retention is how long the receipt lasts after that, in milliseconds.
	Retention int64
	// Fingerprint is that of the request, or "" if the key is generated.
	Fingerprint string
}

// Validate returns why no host would accept the key, or nil.
func (k CallKey) Validate() error {
	switch {
	case k.ID == "":
		return fmt.Errorf("%w: the key of the call has no ID; set one, or use Once", status.ErrInvalidValue)
	case len(k.ID) > maxCallKeyBytes:
		return fmt.Errorf("%w: the ID of the key has %d bytes, and the limit is %d; hash it", status.ErrTooLarge, len(k.ID), maxCallKeyBytes)
	case k.Until > MaxTime:
		return fmt.Errorf("%w: the Until of the key is after the year 9999", status.ErrInvalidValue)
	case k.Retention < 0 || k.Retention > maxRetention.Milliseconds():
		return fmt.Errorf("%w: the Retention of the key must be between 0 and 366 days", status.ErrInvalidValue)
	}
	return nil
}

// IsExpiredAt reports whether the call may no longer begin at a time.
func (k CallKey) IsExpiredAt(now time.Time) bool { return now.UnixMilli() > k.Until }

// ExpiresAt returns the deadline of the receipt, in Unix milliseconds.
func (k CallKey) ExpiresAt() int64 { return k.Until + k.Retention + ClockMargin.Milliseconds() }

// ReceiptKey returns the key whose value is a binary with the encoded reply to a keyed call.
func ReceiptKey(kind etf.Term, id, key string) etf.Term {
	return etf.Tuple{receiptTag, kind, []byte(id), []byte(key)}
}

// ReceiptsOf returns the prefix of a kind's receipts.
func ReceiptsOf(kind etf.Term) etf.Term { return etf.Tuple{receiptTag, kind} }

var hasReceiptTag, _ = term.Prefix(etf.Tuple{receiptTag}) // the prefix is valid

// IsReceiptKey reports whether a key in the encoding of term.Key begins like that of a receipt, as
// a FingerprintKey also does.
func IsReceiptKey(key []byte) bool { return hasReceiptTag(string(key)) }
