package request

import (
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
)

// replyBudget is charged for the large replies of all buckets of a node while they are built. Each
// copies its values before the send queue counts it, and its request may have been small.
type replyBudget struct{ driver.Budget }

// ReplyWith is Reply for a reply that contains stored values of about the given size. If there is
// no room to build it, the caller gets ErrBusy.
func (c Caller) ReplyWith(bytes int, build func() etf.Term) {
	if !c.withRoom(bytes, func() { c.Reply(build()) }) {
		c.Reply(Error(c.store.Driver.Busy()))
	}
}

// ReplyToChange is ReplyWith for a request that may have changed its key, which ErrBusy would deny.
// The caller gets ErrIndeterminate instead.
func (c Caller) ReplyToChange(bytes int, build func() etf.Term) {
	if !c.withRoom(bytes, func() { c.sendOr(build(), status.ErrIndeterminate) }) {
		c.Reply(Error(status.ErrIndeterminate))
	}
}

// withRoom calls reply unless the budget is exhausted, and reports whether it did. A reply that
// exceeds the limit takes the whole budget.
func (c Caller) withRoom(bytes int, reply func()) bool {
	if bytes <= peers.MaxSmallBytes {
		reply()
		return true
	}
	budget, limit := bucket.Shared[replyBudget](c.store), c.store.Driver.Limits().UnderWay
	bytes = min(bytes, limit)
	if !budget.Charge(bytes, limit) {
		return false
	}
	defer budget.Refund(bytes)
	reply()
	return true
}
