package agent

import (
	"context"
	"sync"
	"time"

	"github.com/paxoskv/paxoskv"
)

var locks sync.Map // those that are held, by token

// Lock waits for the lock of a test for patience at most, and returns its token.
func (n *Node) Lock(timeout time.Duration, token *uint64) error {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	l, err := paxoskv.Default().Lock(ctx, "lock")
	if err == nil {
		*token = l.Token
		locks.Store(l.Token, l)
	}
	return err
}

// Unlock releases the lock with a token.
func (n *Node) Unlock(token uint64, _ *struct{}) error {
	if l, held := locks.LoadAndDelete(token); held {
		l.(*paxoskv.Lock).Unlock()
	}
	return nil
}
