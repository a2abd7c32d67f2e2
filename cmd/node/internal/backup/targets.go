package backup

import (
	"context"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// tieTargets collects the keys outside the prefix of a backup that its keys in one bucket are tied
// to, directly or not.
type tieTargets struct {
	prefix remote.Prefix
	seen   map[string]bool
	unread []any
}

// add notes the targets of an entry.
func (t *tieTargets) add(e request.Entry) {
	for _, tie := range e.Ties {
		if tie.Name != "key" || t.prefix.Selects(tie.Args[0]) {
			continue
		}
		canonical, _ := term.Key(tie.Args[0]) // it is a stored key
		if !t.seen[string(canonical)] {
			t.seen[string(canonical)] = true
			t.unread = append(t.unread, tie.Args[0])
		}
	}
}

// describeTargets reads the targets, so that a restore can recognize them without writing them.
func (b *backupWriter) describeTargets(ctx context.Context, from source, t *tieTargets) error {
	for len(t.unread) > 0 {
		key := t.unread[0]
		t.unread = t.unread[1:]
		e, err := from.get(ctx, key)
		if request.ReasonOf(err) == "not_found" {
			continue
		} else if err != nil {
			return err
		}
		t.add(e)
		l := b.lineOf(e)
		l.Digest, err = archive.DigestOf(e.Value)
		if err != nil {
			return err
		}
		b.targets = append(b.targets, l)
	}
	return nil
}
