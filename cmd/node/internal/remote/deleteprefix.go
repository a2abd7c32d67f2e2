package remote

import (
	"context"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// DeletePrefix erases the mutable keys with a prefix, page by page. c.Timeout applies to each page,
// and progress receives the total after each but the last. With an error, the total is a lower
// bound, and the error concerns only the last page.
func (c *Cluster) DeletePrefix(ctx context.Context, prefix any, progress func(bucket.Deletion)) (total bucket.Deletion, _ error) {
	deletePage := c.deletePage
	for cursor := []byte{}; ; {
		page, err := deletePage(ctx, prefix, cursor)
		if request.LacksPagedDeletion(err) {
			deletePage = c.deleteListedPage
			page, err = deletePage(ctx, prefix, cursor)
		}
		total.Add(page.Deletion)
		if err != nil || page.Next == nil {
			return total, c.explainUnsupported(err)
		}
		cursor = page.Next
		progress(total)
	}
}

func (c *Cluster) deletePage(ctx context.Context, prefix any, cursor []byte) (bucket.DeletedPage, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	return request.DeletedPageOf(c.tryUnfenced(ctx, request.DeletePrefixCall(prefix).With(request.OptPage(cursor))))
}

// deleteListedPage is deletePage for nodes of releases 0.4 and 0.5. Their delete_prefix always
// starts with the first key, so each repetition would read all kept keys and tombstones again.
func (c *Cluster) deleteListedPage(ctx context.Context, prefix any, cursor []byte) (bucket.DeletedPage, error) {
	call := request.KeysCall().With(request.OptPage(cursor), request.OptPrefix(prefix), request.OptEntries)
	listed, err := request.PageOf(c.Request(ctx, call))
	if err != nil {
		return bucket.DeletedPage{}, err
	}
	page, isUncertain := bucket.DeletedPage{Next: listed.Next}, false
	var mu sync.Mutex
	deletes, failed := errgroup.WithContext(context.Background()) // canceling a delete would make it indeterminate
	deletes.SetLimit(bucket.MaxConcurrentDeletes)
	for _, e := range listed.Entries {
		if failed.Err() != nil {
			break
		}
		deletes.Go(func() error {
			one, err := c.deleteIfMutable(ctx, e.Key, e)
			mu.Lock()
			defer mu.Unlock()
			page.Add(one)
			isUncertain = isUncertain || isUnknown(err)
			return err
		})
	}
	err = deletes.Wait()
	if isUncertain {
		err = errIndeterminate
	}
	return page, err
}

// deleteIfMutable erases the entry e of a key, or the one that has replaced it, unless it is
// permanent or has a holder.
func (c *Cluster) deleteIfMutable(ctx context.Context, key any, e request.Entry) (bucket.Deletion, error) {
	ctx, cancel := context.WithTimeout(ctx, c.Timeout)
	defer cancel()
	for e.Tied.Mutable && len(e.Tied.Kinds()) == 0 {
		_, err := c.Delete(ctx, key, request.RevTerm(e.Rev))
		if err == nil {
			return bucket.Deletion{Deleted: 1}, nil
		}
		if request.ReasonOf(err) == "changed" {
			e, err = c.Get(ctx, request.GetCall(key), request.OptTies)
		}
		if request.ReasonOf(err) == "not_found" {
			return bucket.Deletion{}, nil
		} else if err != nil {
			return bucket.Deletion{}, err
		}
	}
	return bucket.Deletion{Kept: 1}, nil
}
