// Package handlerenv separates the handlers of typed entities from the place where they run, so
// that package entitytest can run them without a cluster, and package entity exports nothing for
// that.
package handlerenv

import (
	"context"
	"log/slog"
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/term"
)

// Host is what an instance needs from its host.
type Host interface {
	// Load decodes the saved state, if any, in the mode statemerge.Elixir.
	Load(v any) error
	// Commit saves a state, which has the given encoding in that mode. A nil alarm keeps the saved
	// one, and the zero time cancels it. After an error of Commit or Erase, either nothing is
	// saved, or the instance is killed and its reply is discarded.
	Commit(state any, encoded term.Raw, alarm *time.Time) error
	Erase() error
	Alarm() time.Time
	Now() time.Time
	Token() uint64
	// Deadline returns that of the running call, or zero.
	Deadline() time.Time
	Logger() *slog.Logger
}

// Local is entity.Local.
type Local interface {
	ProcessByName(name string) gen.Process
}

// Env is the environment of an instance.
type Env struct {
	Host
	ID string
	// Context is canceled when the instance ends.
	Context context.Context
	Local   Local
}

// Instance runs the handlers of one entity, one at a time. Requests are decoded terms. stop reports
// that the instance must exit.
type Instance interface {
	HandleCall(request any) (reply any, stop bool)
	HandleCast(request any) (stop bool)
	HandleAlarm() (stop bool, err error)
}

// Request is a request for a typed entity.
type Request struct {
	Kind, ID string
	Payload  term.Raw
	IsCast   bool
	Code     Code
}

// Code is the implementation of a kind.
type Code struct {
	// Start creates an instance of the kind. HasAlarms is set if that can handle an alarm.
	Start     func(Env) (Instance, error)
	HasAlarms bool
	Version   uint64
}

// Transport delivers a request, and returns the reply to a call. A Local that embeds one gets the
// requests that would otherwise go to the host of their kind.
type Transport func(context.Context, Request) (term.Raw, error)

func (t Transport) embeddedTransport() Transport { return t }

// TransportOf returns the Transport that a Local embeds, or nil.
func TransportOf(on Local) Transport {
	if t, ok := on.(interface{ embeddedTransport() Transport }); ok {
		return t.embeddedTransport()
	}
	return nil
}
