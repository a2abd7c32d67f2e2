package proposer

import (
	"bytes"
	"context"
	"errors"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/internal/store/coord"
)

// admitConfig admits a request for a Config. One that waits for a put is charged like a lock, so
// that it cannot block that put.
func admitConfig(c call, r request.Config) (job, error) {
	serve := func(ctx context.Context) etf.Term { return config(ctx, c.bucket, r) }
	if !r.Wait {
		return c.reserve(r.Target, r.Key, serve)
	}
	key, err := c.bucket.Key(r.Key)
	if err != nil {
		return nil, err
	}
	refund, err := c.admitWaiter(len(key))
	if err != nil {
		return nil, err
	}
	return c.newJob(context.Background(), r.Target, refund, serve), nil
}

// config returns the reply to a request for the next version of a Config.
func config(ctx context.Context, b *bucket.Bucket, r request.Config) etf.Term {
	if !r.Search {
		if v, err := nextConfig(ctx, b, r); !errors.Is(err, status.ErrErased) {
			return r.Reply(v, err)
		}
	}
	search, err := coord.ResumeConfigSearch(b, r.After)
	if err != nil {
		return request.Error(err)
	}
	before := search.Cursor(b)
	highest, gaps, err := search.Run(ctx, b, r.Key)
	if err != nil && ctx.Err() != nil {
		if cursor := search.Cursor(b); !bytes.Equal(cursor, before) {
			return r.More(cursor)
		}
	}
	if err == nil && gaps == 0 && !r.Latest { // the caller passes each version, so that its subscribers miss none
		if v, err := coord.NextConfig(ctx, b, r.Key, r.Known); !errors.Is(err, status.ErrErased) {
			return r.Reply(v, err)
		}
	}
	return r.Reply(highest, err)
}

// nextConfig returns the successor of the known version. A request that waits gets the known
// version at its timeout.
func nextConfig(ctx context.Context, b *bucket.Bucket, r request.Config) (coord.ConfigVersion, error) {
	v, err := coord.NextConfig(ctx, b, r.Key, r.Known)
	if err != nil || !r.Wait || v.Number != r.Known.Number {
		return v, err
	}
	if v, err = coord.AwaitConfig(ctx, b, r.Key, r.Known); errors.Is(err, context.DeadlineExceeded) {
		return r.Known, nil
	}
	return v, err
}
