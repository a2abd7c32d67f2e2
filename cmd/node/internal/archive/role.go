package archive

import (
	"bytes"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Role is what a key means to entities if it is in the default bucket.
type Role uint8

// The roles of keys.
const (
	Ordinary Role = iota
	EntityRecord
	Message
	Receipt
	// Derived is a key of an index of entities, or RestoredKey. Backups and restores omit it.
	Derived
)

// RestoredKey marks a cluster into which a restore has put all its messages. It has RestoredValue.
var RestoredKey, RestoredValue = mustEncode(etf.Tuple{etf.Atom("paxos_kv_entity_restored")}), mustEncode(true)

func mustEncode(constant etf.Term) term.Raw {
	encoded, err := term.Key(constant)
	if err != nil {
		panic(err)
	}
	return encoded
}

// RoleOf returns the role of a key in the encoding of term.Key.
func RoleOf(key term.Raw) Role {
	switch {
	case entitykey.IsRecordKey(key):
		return EntityRecord
	case entitykey.IsMessageKey(key):
		return Message
	case entitykey.IsReceiptKey(key):
		return Receipt
	case entitykey.IsDerived(key) || bytes.Equal(key, RestoredKey):
		return Derived
	}
	return Ordinary
}

// EntityRoles are the roles of the keys that one transaction of an entity writes.
var EntityRoles = []Role{EntityRecord, Message, Receipt}

// Prefix returns the prefix of all keys with one of the EntityRoles.
func (r Role) Prefix() etf.Term {
	prefixOfKind := map[Role]func(etf.Term) etf.Term{
		EntityRecord: entitykey.RecordsOf, Message: entitykey.MessagesOf, Receipt: entitykey.ReceiptsOf,
	}[r]
	return prefixOfKind(nil).(etf.Tuple)[:1]
}

func (r Role) String() string {
	return [...]string{"key", "record", "message", "receipt", "derived key"}[r]
}

// RoleCounts has a number of keys for each Role.
type RoleCounts [Derived + 1]int

// Add adds the keys to restore of a part.
func (c *RoleCounts) Add(p *Part) error {
	return p.Each(func(r *Record) error {
		c[r.Role]++
		return nil
	})
}

// EntityKeys returns the number of keys that have one of the EntityRoles.
func (c RoleCounts) EntityKeys() int { return c[EntityRecord] + c[Message] + c[Receipt] }

// HasEntityKeys reports whether a key has one of the EntityRoles.
func (c RoleCounts) HasEntityKeys() bool { return c.EntityKeys() > 0 }

// HasMessagesOrReceipts reports whether a key is a message or a receipt.
func (c RoleCounts) HasMessagesOrReceipts() bool { return c[Message]+c[Receipt] > 0 }
