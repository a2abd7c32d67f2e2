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
	// Message is work that a restore can repeat: a pending or rejected message, or stored casts.
	Message
	Receipt
	// TimerIndex lists a message as a timer. It cannot be rebuilt, and has no effect on its own.
	TimerIndex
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
	case entitykey.IsMessageKey(key), entitykey.IsRejectedKey(key), entitykey.IsChunkKey(key):
		return Message
	case entitykey.IsReceiptKey(key):
		return Receipt
	case entitykey.IsTimerKey(key):
		return TimerIndex
	case entitykey.IsDerived(key) || bytes.Equal(key, RestoredKey):
		return Derived
	}
	return Ordinary
}

// EntityRoles are the roles of the keys of entities that must fit each other.
var EntityRoles = []Role{EntityRecord, Message, Receipt, TimerIndex}

// prefixesOfKind has the functions that return the prefixes of a kind's keys with each of the
// EntityRoles.
var prefixesOfKind = map[Role][]func(etf.Term) etf.Term{
	EntityRecord: {entitykey.RecordsOf},
	Message:      {entitykey.MessagesOf, entitykey.RejectedOf, entitykey.CastsOf},
	Receipt:      {entitykey.ReceiptsOf},
	TimerIndex:   {entitykey.TimersOfKind},
}

// PrefixesOf returns the prefixes of all keys with some of the EntityRoles.
func PrefixesOf(roles ...Role) (prefixes []any) {
	for _, role := range roles {
		for _, ofKind := range prefixesOfKind[role] {
			prefixes = append(prefixes, ofKind(nil).(etf.Tuple)[:1])
		}
	}
	return prefixes
}

func (r Role) String() string {
	return [...]string{"key", "record", "message", "receipt", "timer index", "derived key"}[r]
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
func (c RoleCounts) EntityKeys() int {
	return c[EntityRecord] + c[Message] + c[Receipt] + c[TimerIndex]
}

// HasEntityKeys reports whether a key has one of the EntityRoles.
func (c RoleCounts) HasEntityKeys() bool { return c.EntityKeys() > 0 }

// HasMessagesOrReceipts reports whether a key is a message or a receipt.
func (c RoleCounts) HasMessagesOrReceipts() bool { return c[Message]+c[Receipt] > 0 }
