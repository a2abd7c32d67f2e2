package disk

import "bytes"

// A change rewrites its whole leaf, so a journal of scattered deletes can rewrite hundreds of
// megabytes. apply therefore divides changes among transactions. Only the last one advances the
// number of the last commit in the tree. After a crash, every release replays all the commits, and
// a change that is applied twice has the effect of one.

// denseFill is how full the pages become that a run of ascending names creates. bbolt's default, a
// half, suits scattered names, and full pages would each split at their next change.
const denseFill = 0.8

// apply writes sorted changes to the tree. Its last transaction also runs finish, unless that is
// nil, and records last as the number of the last commit in the tree.
func (s *disk) apply(cs []change, last uint64, finish func(*transaction) error) error {
	for limit := len(cs); ; {
		n, rewritten, err := s.countFitting(cs[:min(limit, len(cs))])
		if err != nil {
			return err
		}
		part, isLast, inTree := cs[:n], n == len(cs), s.lastInTree
		if isLast {
			inTree = last
		}
		attempt := func() error {
			return s.update(inTree, func(t *transaction) error {
				if added, _ := measure(part); added > 4*rewritten { // mostly runs of new names
					t.keys.FillPercent = denseFill
				}
				if err := t.change(part...); err != nil || !isLast || finish == nil {
					return err
				}
				return finish(t)
			})
		}
		err = attempt()
		if lacksSpace(err) && n > 1 {
			limit = max(n/4, 1)
			continue
		}
		if err := s.retryAfter(err, attempt); err != nil {
			return err
		}
		s.restoreReserve()
		if isLast {
			return nil
		}
		cs, limit = cs[n:], min(limit+limit/8+1, len(cs))
	}
}

// countFitting returns how many sorted changes the next transaction should have: at least one, if
// there is any. It reads their pages, which bbolt then finds in the page cache, and returns about
// how many bytes those have.
func (s *disk) countFitting(cs []change) (n int, rewritten int64, err error) {
	f, tree, budget := new(finder), s.snapshot.Load(), s.transactionBudget()
	leafEnd, added := firstName, int64(0)
	for i, c := range cs {
		if leafEnd != nil && bytes.Compare(c.name, leafEnd) >= 0 {
			if leafEnd, err = f.seekEnd(tree, c.name); err != nil {
				return 0, 0, err
			}
			if i > 0 && f.bytesRead+added > budget {
				return i, f.bytesRead, nil
			}
		}
		added += c.size()
	}
	return len(cs), f.bytesRead, nil
}

// transactionBudget returns how many bytes of pages a transaction should rewrite. That is a third
// of the space at most, because bbolt may also rewrite a neighbor of each leaf.
func (s *disk) transactionBudget() int64 {
	_, available := s.volume()
	u := s.currentUsage()
	u.pending, u.applying = 0, 0
	return min((available+u.owned())/3, maxRewritten*s.journalLength())
}

// update runs f in one transaction. last is the number of the last commit that the tree then
// contains. After an error for which lacksSpace is true, the tree is unchanged.
func (s *disk) update(last uint64, f func(*transaction) error) error {
	if err := s.checkTree(); err != nil {
		return err
	}
	s.resizing.Lock()
	defer s.resizing.Unlock()
	sums, err := transact(s.db, s.tallies, func(t *transaction) error {
		if err := f(t); err != nil || s.journalID == 0 {
			return err
		}
		s.offerReplaced(t.replaced)
		return t.putJournals(s.journalID, s.sectors, last)
	})
	if lacksSpace(err) {
		err = s.settleTransaction(err)
	}
	if err != nil {
		return err
	}
	s.transaction, s.tallies, s.lastInTree = s.transaction+1, sums, last
	if err := s.publishSnapshot(); err != nil {
		return err
	}
	s.countPages()
	return nil
}
