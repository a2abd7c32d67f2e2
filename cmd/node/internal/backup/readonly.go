package backup

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"errors"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
)

// A pause of transactions is a write. If the members' disks block it, it also blocks all later
// listings, although the running nodes may have the last copy of the keys. A backup then only
// reads. It does not rely on the disks staying blocked: if a second listing finds the same revs,
// the first one has no part of a transaction.

const readOnlyNotice = "too few members can write to their disks, so the backup writes nothing to the cluster, " +
	"and reads each bucket twice"

var errChangedWithoutPause = errors.New("keys have changed although too few members seemed able to write, so it might " +
	"contain a part of a transaction; repeat it, and name a node whose disk works with --at if there is one")

// A listingDigest identifies the keys and revs of a listing, in any order.
type listingDigest [sha256.Size]byte

func (d *listingDigest) add(page []request.Entry) {
	for _, e := range page {
		key, _ := term.Key(e.Key) // it is a stored key
		sum := sha256.Sum256(append(key, archive.RevOf(e.Rev).String()...))
		subtle.XORBytes(d[:], d[:], sum[:])
	}
}

// listTwice passes the selected keys to save, and then checks that none has changed.
func (b *clusterBackup) listTwice(ctx context.Context, save func([]request.Entry) error) error {
	var first, second listingDigest
	err := b.list(ctx, func(page []request.Entry) error {
		first.add(page)
		return save(page)
	})
	if err != nil {
		return err
	}
	err = b.list(ctx, func(page []request.Entry) error {
		second.add(page)
		return nil
	})
	if err == nil && first != second {
		return errChangedWithoutPause
	}
	return err
}
