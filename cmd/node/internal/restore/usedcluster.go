package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv/cmd/node/internal/archive"
	"github.com/paxoskv/paxoskv/cmd/node/internal/remote"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
)

// A cluster is unused if no host runs, no restore has finished putting messages into it, and the
// backup has all its records, messages and receipts. An interrupted restore leaves it so.

// inspectCluster finds out whether the cluster is used, and which messages and receipts it has.
func (r *restorer) inspectCluster(ctx context.Context) (err error) {
	plan := &r.messages
	plan.use, err = r.anyHost(ctx)
	if err != nil {
		return err
	}
	if plan.use == "" {
		err = r.compareRecords(ctx)
	}
	if err != nil {
		return err
	}
	plan.stored = make(map[archive.Role]*storedKeys)
	for _, role := range []archive.Role{archive.Message, archive.Receipt} {
		plan.stored[role], err = r.findStored(ctx, role)
		if err != nil {
			return err
		}
	}
	// A message whose handler keeps its state leaves no other trace.
	mark, err := r.get(ctx, archive.RestoredKey)
	if !mark.Rev.IsZero() {
		plan.use = cmp.Or(plan.use, "an earlier restore has put messages into it")
	}
	return err
}

// anyHost describes a running host, or returns "".
func (r *restorer) anyHost(ctx context.Context) (string, error) {
	hosts, err := r.cluster.EntityHosts(ctx, entitykey.AllHosts())
	if err != nil || len(hosts) == 0 {
		return "", err
	}
	return fmt.Sprintf("a host of the kind %s runs on %s", describe(hosts[0].Kind), status.OneLine(string(hosts[0].Pid.Node))), nil
}

// errDiffers stops the listing of compareRecords.
var errDiffers = errors.New("a record differs from the backup")

// compareRecords looks for a record that the backup lacks, or has with another value. The owner
// counts too: a host has claimed that entity, and the restore would keep its record.
func (r *restorer) compareRecords(ctx context.Context) error {
	err := r.eachInCluster(ctx, archive.EntityRecord, func(e request.Entry, saved *archive.KeySet) error {
		if position, found := saved.Find(e.Key); found && saved.HasValue(position, e.Value) {
			return nil
		}
		r.messages.use = fmt.Sprintf("the record %s differs from the backup", describe(e.Key))
		return errDiffers
	})
	if request.IsDamaged(err) {
		r.messages.use = "the record of an entity is damaged, and may differ from the backup"
	}
	if errors.Is(err, errDiffers) || request.IsDamaged(err) {
		return nil
	}
	return err
}

// storedKeys has the keys of the backup that the cluster has too. Its zero value is empty.
type storedKeys struct {
	saved    *archive.KeySet
	isStored []bool
}

func (s *storedKeys) has(key any) bool {
	if s.saved == nil {
		return false
	}
	position, found := s.saved.Find(key)
	return found && s.isStored[position]
}

// findStored lists the messages or the receipts in the cluster, and looks for one that the backup
// lacks.
func (r *restorer) findStored(ctx context.Context, role archive.Role) (*storedKeys, error) {
	s := &storedKeys{}
	return s, r.eachInCluster(ctx, role, func(e request.Entry, saved *archive.KeySet) error {
		if s.saved == nil {
			s.saved, s.isStored = saved, make([]bool, saved.Len())
		}
		if position, found := saved.Find(e.Key); found {
			s.isStored[position] = true
		} else if r.messages.use == "" {
			r.messages.use = fmt.Sprintf("the cluster has a %s that the backup lacks", role)
		}
		return nil
	})
}

// eachInCluster passes the cluster's keys with a role to visit, with those of the backup. It reads
// the latter only for the first key, so a new cluster costs no memory.
func (r *restorer) eachInCluster(ctx context.Context, role archive.Role, visit func(request.Entry, *archive.KeySet) error) error {
	var saved *archive.KeySet
	visitPage := func(page []request.Entry) (err error) {
		if saved == nil && len(page) > 0 {
			r.messages.hadKeys = true
			saved, err = r.file.KeysOf(r.messages.parts, role)
		}
		for i := 0; i < len(page) && err == nil; i++ {
			err = visit(page[i], saved)
		}
		return err
	}
	for _, start := range archive.PrefixesOf(role) {
		prefix, err := remote.NewPrefix(start)
		if err == nil {
			err = r.cluster.ListPrefix(ctx, prefix, role == archive.EntityRecord, visitPage)
		}
		if err != nil {
			return err
		}
	}
	return nil
}
