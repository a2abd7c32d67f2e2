package paxoskv

import (
	"context"
	"sync"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/term"
)

// Calls that wait for the same lock on one node stand in a line, and only the first competes for it. If all did, each
// release would cost a put for each of them.

// lines are those of all nodes of this program.
var lines = struct {
	sync.Mutex
	of map[lineName]*line
}{of: make(map[lineName]*line)}

type lineName struct {
	node        etf.Atom
	bucket, key string
}

type line struct {
	// first is full while somebody is the first.
	first chan struct{}
	calls int // protected by lines
}

// standInLine waits until a session is the first of those that want a key on its node. waited says that another one was
// before it. It fails if ctx or the session ends; otherwise call leave in the end.
func (s *Store) standInLine(ctx context.Context, session *Session, key any) (leave func(), waited bool, err error) {
	encoded, err := term.Key(key)
	if err != nil {
		return nil, false, err
	}
	name := lineName{session.PID().Node, s.bucket, string(encoded)}
	l, waited := name.join()
	select {
	case l.first <- struct{}{}:
		return func() {
			<-l.first
			name.leave(l)
		}, waited, nil
	case <-ctx.Done():
		err = context.Cause(ctx)
	case <-session.Done():
		err = context.Cause(session.ctx)
	}
	name.leave(l)
	return nil, false, err
}

// join returns the line, and whether others are in it.
func (n lineName) join() (l *line, others bool) {
	lines.Lock()
	defer lines.Unlock()
	if l, others = lines.of[n]; !others {
		l = &line{first: make(chan struct{}, 1)}
		lines.of[n] = l
	}
	l.calls++
	return l, others
}

func (n lineName) leave(l *line) {
	lines.Lock()
	defer lines.Unlock()
	if l.calls--; l.calls == 0 {
		delete(lines.of, n)
	}
}
