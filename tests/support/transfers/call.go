package transfers

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
)

// DefaultTimeout is that of a keyed call in both runtimes.
const DefaultTimeout = 15 * time.Second

// order tells a node to make one keyed call.
type order struct {
	// Number is unique in a run. Several orders may have the same transfer and key.
	Number   int      `etf:"number"`
	Payer    string   `etf:"payer"`
	Transfer transfer `etf:"transfer"`
	// Key is empty for a generated key. Any other has Until, a Unix millisecond, or Retention.
	Key   string `etf:"key"`
	Until int64  `etf:"until"`
	// Retention and Timeout are in milliseconds. The Timeout 0 selects the default.
	Retention int64 `etf:"retention"`
	Timeout   int64 `etf:"timeout"`
}

// encode returns the argument of Send.
func (o order) encode() string {
	encoded, _ := statemerge.Elixir.Encode(o) // it has only numbers, booleans and strings
	return base64.StdEncoding.EncodeToString(encoded)
}

// Send makes the call of an encoded order on a node. The journal gets its result.
func Send(on entity.Local, encoded string) error {
	var o order
	raw, err := base64.StdEncoding.DecodeString(encoded)
	if err == nil {
		err = statemerge.Elixir.Decode(raw, &o)
	}
	if err != nil {
		return fmt.Errorf("cannot decode the order %q: %w", encoded, err)
	}
	note(called, o.Number, "")
	reply, err := o.call(on)
	note(outcomeOf(err), o.Number, describe(reply, err))
	return nil
}

func (o order) call(on entity.Local) (int64, error) {
	ctx := context.Background()
	if o.Timeout != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Duration(o.Timeout)*time.Millisecond)
		defer cancel()
	}
	if o.Key == "" {
		return transferMethod.Once(ctx, on, o.Payer, o.Transfer)
	}
	key := entity.Key{ID: o.Key, Retention: time.Duration(o.Retention) * time.Millisecond}
	if o.Until != 0 {
		key.Until = time.UnixMilli(o.Until)
	}
	return transferMethod.OnceAs(ctx, on, o.Payer, o.Transfer, key)
}

func outcomeOf(err error) Outcome {
	switch {
	case err == nil:
		return Acknowledged
	case errors.Is(err, errOverdrawn):
		return Rejected
	case errors.Is(err, entity.ErrExpired):
		return Expired
	case errors.Is(err, paxoskv.ErrIndeterminate):
		return Indeterminate
	case errors.Is(err, paxoskv.ErrFull):
		return Full
	case errors.Is(err, entity.ErrUnavailable), errors.Is(err, entity.ErrStartFailed),
		errors.Is(err, paxoskv.ErrBusy), errors.Is(err, paxoskv.ErrClosed):
		return Refused
	}
	return undocumented
}

func describe(reply int64, err error) string {
	if err != nil {
		return err.Error()
	}
	return fmt.Sprint(reply)
}
