package request

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/termfmt"
	"github.com/paxoskv/paxoskv/term"
)

// A request may be sealed in an envelope, {paxos_kv, Binary}, where Binary is the encoded request.
// The reply, and the messages of a subscription that the request starts, are then sealed too.
// ergo's codec alters or drops some terms, such as maps with binary keys and improper lists, but
// passes a binary unchanged.

// Tag is the first element of an envelope, and of a notification.
const Tag = etf.Atom("paxos_kv")

// Seal returns the envelope of a message.
func Seal(message etf.Term) (etf.Term, error) {
	encoded, err := ergoext.EncodeMessage(message)
	return etf.Tuple{Tag, []byte(encoded)}, err
}

// Unseal returns the content of an envelope, which may be encoded itself. ok is false for any other
// message.
func Unseal(message any) (content term.Raw, ok bool) {
	if raw, encoded := message.(term.Raw); encoded {
		if len(raw) < 3 || raw[1] != termfmt.TagSmallTuple || raw[2] != 2 {
			return nil, false
		}
		message, _ = Opened(raw)
	}
	t, _ := message.(etf.Tuple)
	if len(t) != 2 || t[0] != etf.Term(Tag) {
		return nil, false
	}
	if long, encoded := t[1].(term.Raw); encoded {
		return binaryOf(long)
	}
	content, ok = t[1].([]byte)
	return content, ok
}

// Seal returns a message in the form to send.
func (e Encoding) Seal(message etf.Term) etf.Term {
	if !e.Sealed {
		return message
	}
	sealed, err := Seal(message)
	if err != nil {
		sealed, _ = Seal(Error(err))
	}
	return sealed
}
