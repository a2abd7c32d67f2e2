package entitytest

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/entities/handlerenv"
	"github.com/paxoskv/paxoskv/internal/entities/hosting"
	"github.com/paxoskv/paxoskv/term"
)

var errTimedOut = fmt.Errorf("%w: no reply (%w)", paxoskv.ErrIndeterminate, context.DeadlineExceeded)

// receiptKey identifies a keyed call.
type receiptKey struct {
	address
	call string
}

// receipt is the saved reply to a keyed call.
type receipt struct {
	reply       term.Raw
	fingerprint string
	// expiresAt is in Unix milliseconds.
	expiresAt int64
}

// handleKeyed is handle for a keyed call, which it repeats after a discarded save.
func (w *World) handleKeyed(ctx context.Context, r handlerenv.Request) (term.Raw, error) {
	if !r.Code.Repeatable {
		return nil, entity.ErrNotRepeatable
	}
	for {
		var refusal error
		result, err := w.run(ctx, address{r.Kind, r.ID}, r.Code, func(h *host, scope handlerenv.Scope) (result handlerenv.Result) {
			scope.Deadline, _ = ctx.Deadline()
			result, refusal = h.handleKeyed(scope, r)
			return result
		})
		if !errors.Is(err, errDiscarded) {
			return result.Reply, cmp.Or(err, refusal)
		}
	}
}

// handleKeyed returns the saved reply, or runs the handler unless the key has expired.
func (h *host) handleKeyed(scope handlerenv.Scope, r handlerenv.Request) (handlerenv.Result, error) {
	now := h.world.Now()
	h.lastUse = now
	if saved := h.world.receiptOf(receiptKey{h.address, r.Key.ID}); saved.reply != nil && now.UnixMilli() < saved.expiresAt {
		if r.Key.IsReused(saved.fingerprint) {
			return handlerenv.Result{}, entity.ErrKeyReused
		}
		return handlerenv.Result{Reply: saved.reply}, nil
	}
	if r.Key.Until == 0 {
		r.Key.Until = hosting.UntilOf(now, scope.Deadline)
	} else if r.Key.IsExpiredAt(now) {
		return handlerenv.Result{}, entity.ErrExpired
	}
	h.uncommitted = &repeatable{key: r.Key}
	result := h.handlers.HandleCall(scope, r.Payload)
	if hosting.HasTimedOut(result.Reply, scope.Deadline) {
		return result, errTimedOut
	}
	if result.IsRefusal {
		return result, nil
	}
	result.Reply = handlerenv.ReceiptReply(result.Reply)
	return result, h.conclude(result.Reply)
}

func (w *World) receiptOf(key receiptKey) receipt {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.receipts[key]
}
