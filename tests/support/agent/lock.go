package agent

import (
	"context"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv"
)

// LockKey is the text key of the lock, which clients in Erlang and over HTTP can name too.
const LockKey = "lock"

var locks sync.Map // held locks, by fencing token

// Lock acquires the lock LockKey within the timeout and returns its fencing token.
func (n *Node) Lock(timeout time.Duration, token *uint64) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	l, err := paxoskv.Default().Text().Lock(ctx, LockKey)
	if err == nil {
		*token = l.Token
		locks.Store(l.Token, l)
	}
	return err
}

// Unlock releases the lock that has the given fencing token, if this node holds it.
func (n *Node) Unlock(token uint64, _ *struct{}) error {
	if l, held := locks.LoadAndDelete(token); held {
		l.(*paxoskv.Lock).Unlock()
	}
	return nil
}
