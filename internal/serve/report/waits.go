package report

import (
	"hash/maphash"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// waits has the messages that are not late because they follow a later one, such as a timer. It
// outlasts a census, so that the next one reads other messages, and finds the late ones.
type waits map[keyHash]wait

// wait is the reason why a message is not due before until, in Unix milliseconds.
type wait struct {
	until       int64
	predecessor keyHash
}

// predecessors returns the messages that others wait for, each with the value false.
func (all waits) predecessors() map[keyHash]bool {
	awaited := make(map[keyHash]bool)
	for _, w := range all {
		awaited[w.predecessor] = false
	}
	return awaited
}

// keyHash identifies a message in less memory than its key.
type keyHash uint64

var keyHashSeed = maphash.MakeSeed()

func hashOfKey(key term.Raw) keyHash { return keyHash(maphash.Bytes(keyHashSeed, key)) }

func hashOfTicket(t entitykey.Ticket) keyHash {
	key, _ := term.Key(t.Key()) // the ticket was parsed, so it is valid
	return hashOfKey(key)
}
