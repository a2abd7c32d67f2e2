package bucket

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// RaiseTokens returns once a quorum of one configuration rejects every ballot whose counter is not
// above token. Every later round needs one of these members, or a member that has merged the state
// of one. So every later entry has a higher token, whichever node proposes it. ctx must have a
// deadline.
func RaiseTokens(ctx context.Context, s *Store, token uint64) error {
	for {
		if cfg, _, _ := s.Driver.Membership(); cfg != nil {
			promised, unable := collectPromises(ctx, s, cfg, token)
			if promised >= cfg.Quorum() {
				return nil
			}
			if len(cfg.Seats)-len(unable) < cfg.Quorum() {
				slices.Sort(unable)
				return fmt.Errorf("%w: the version of %s cannot raise fencing tokens; upgrade a majority of the members", status.ErrRefused, strings.Join(unable, ", "))
			}
		}
		select {
		case <-ctx.Done():
			return s.Driver.CancellationError(context.Cause(ctx), true)
		case <-time.After(quorumRetryDelay):
		}
	}
}

// promiseTimeout bounds the wait for the promise of one member before the request is repeated.
const promiseTimeout = 2 * time.Second

// collectPromises sends promise_tokens to the members that are known to support it, and waits for a
// quorum or for all replies. unable are the members that are known not to support it.
func collectPromises(ctx context.Context, s *Store, cfg *paxos.Config, token uint64) (promised int, unable []string) {
	var members []string
	for _, member := range paxos.Names(cfg.Members()) {
		switch s.Supports(member, paxos.CapPromiseTokens) {
		case paxos.IsSupported:
			members = append(members, member)
		case paxos.Unsupported:
			unable = append(unable, member)
		}
	}
	replies := make(chan etf.Tuple, len(members))
	request := etf.Tuple{etf.Atom("promise_tokens"), token, etf.List{etf.Tuple{etf.Atom("timeout"), promiseTimeout.Milliseconds()}}}
	for _, member := range members {
		go func() { // it outlasts the quorum, so that slower members promise too
			ctx, cancel := context.WithTimeout(s.Driver.Context(), promiseTimeout)
			defer cancel()
			a, _ := s.Driver.Ask(ctx, member, ActorName(DefaultBucket, Acceptor), request) // a failure counts as no promise
			t, _ := a.Term.(etf.Tuple)
			replies <- t
		}()
	}
	for left := len(members); left > 0 && promised < cfg.Quorum(); left-- {
		select {
		case r := <-replies:
			if len(r) != 2 {
				continue
			}
			if id, _ := r[1].([]byte); string(id) == string(ConfigurationID(cfg)) {
				promised++
			}
		case <-ctx.Done():
			return promised, unable
		}
	}
	return promised, unable
}

// ConfigurationID identifies a configuration in a reply. It is empty for nil.
func ConfigurationID(cfg *paxos.Config) []byte {
	if cfg == nil {
		return nil
	}
	return fmt.Appendf(nil, "%s/%d", cfg.Cluster, cfg.Epoch)
}
