package remote

import (
	"context"
	"errors"
	"slices"

	"github.com/paxoskv/paxoskv/internal/serve/request"
)

// List passes the keys of the bucket to yield page by page. If a node fails, another one continues
// from the same cursor. c.Timeout applies to each page. extensions are options that are omitted for
// nodes that do not support them. If values are lost, it returns a *LostKeysError after the other
// keys.
func (c *Cluster) List(ctx context.Context, withValues bool, yield func([]request.Entry) error, extensions ...request.Option) error {
	nodes := c.Nodes()
	begun, old := false, false
	var lost []request.LostPage
	for next := []byte{}; next != nil; {
		call := request.KeysCall().With(request.OptPage(next))
		if withValues {
			call = call.With(request.OptEntries)
		}
		page, err := request.PageOf(c.requestAmong(ctx, nodes, call.With(extensions...)))
		switch {
		case request.Unsupported(err) && slices.ContainsFunc(extensions, isNoValue): // the newest option
			extensions = slices.DeleteFunc(slices.Clone(extensions), isNoValue)
		case request.Unsupported(err) && slices.ContainsFunc(extensions, isPrefix):
			extensions = slices.DeleteFunc(slices.Clone(extensions), isPrefix)
		case request.Unsupported(err) && !old:
			old, extensions = true, nil
		case errors.Is(err, ErrNoReply) && old && extensions == nil && ctx.Err() == nil:
			extensions = []request.Option{request.OptLimit(maxLargeEntries)}
		case request.LacksPaging(err) && len(nodes) > 1:
			nodes = nodes[1:] // during a rolling upgrade another node may support paging
		case request.LacksPaging(err):
			return c.listWithoutPaging(ctx, begun, yield)
		case request.LostPageOf(err) != nil:
			lost, begun, next = append(lost, *request.LostPageOf(err)), true, page.Next
		case err != nil:
			return err
		default:
			if err := yield(page.Entries); err != nil {
				return err
			}
			begun, next = true, page.Next
		}
	}
	if lost != nil {
		return &LostKeysError{lost}
	}
	return nil
}

func isPrefix(o request.Option) bool { return o.Is(request.OptPrefix(nil)) }

func isNoValue(o request.Option) bool { return o.Is(request.OptNoValue) }
