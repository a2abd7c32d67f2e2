package fenced

import (
	"errors"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Receipt returns the saved reply to a keyed call by a linearizable read, or nil. The claim has
// fenced all earlier instances, so none can create the receipt afterwards. If the key has a
// fingerprint, Receipt also reads that of the receipt, which is "" if it has none.
func (r *Record) Receipt(key entitykey.CallKey) (reply term.Raw, fingerprint string, _ error) {
	kind := r.records.mandate.Kind
	reply, expiresAt, err := r.readReceiptKey(entitykey.ReceiptKey(kind, r.id, key.ID))
	if reply == nil || key.Fingerprint == "" {
		return reply, "", err
	}
	saved, _, err := r.readReceiptKey(entitykey.FingerprintKey(kind, r.id, key.ID, expiresAt))
	if err != nil {
		return nil, "", err
	}
	return reply, string(saved), nil
}

// readReceiptKey returns the binary and the deadline of a receipt or a fingerprint, or nil.
func (r *Record) readReceiptKey(key etf.Term) (content []byte, expiresAt int64, _ error) {
	a, err := r.records.get(key)
	if errors.Is(err, status.ErrNotFound) {
		return nil, 0, nil
	} else if errors.Is(err, status.ErrDamaged) { // a call has run, and this part of its receipt is lost
		return nil, 0, status.Indeterminate(err)
	} else if err != nil {
		return nil, 0, err
	}
	for _, tie := range a.Ties {
		if tie.Kind == paxos.TieTime {
			expiresAt = tie.Deadline
		}
	}
	value, _ := term.Decode([]byte(a.Value))
	if content, _ := value.([]byte); len(content) > 0 {
		return content, expiresAt, nil
	}
	return nil, 0, status.Indeterminate(errors.New("the key of the receipt has another kind of value"))
}
