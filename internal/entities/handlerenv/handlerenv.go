// Package handlerenv separates the handlers of typed entities from the place where they run, so
// that package entitytest can run them without a cluster, and package entity exports nothing for
// that.
package handlerenv

import (
	"context"
	"iter"
	"log/slog"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// Host is what an instance needs from its host.
type Host interface {
	// Load decodes the saved state, if any, in the mode statemerge.Elixir.
	Load(v any) error
	// Commit saves a state, which has the given encoding in that mode. A nil alarm keeps the saved
	// one, and the zero time cancels it. If encoded is nil, so is alarm, and the state is kept.
	//
	// Commit and Erase also commit the effects, and the running keyed call or message. If a handler
	// calls neither, the host commits that request afterwards. After an error, either nothing is
	// saved, or the instance is killed and its reply is discarded.
	Commit(state any, encoded term.Raw, alarm *time.Time, e Effects) error
	Erase(e Effects) error
	// Flush waits for the saves that Commit has deferred, which it may do for a call with
	// Code.Batch.
	Flush(context.Context) error
	Alarm() time.Time
	// Now is QuorumTime, but not before the time of the running alarm or message.
	Now() time.Time
	QuorumTime() time.Time
	Token() uint64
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
	// ReportChangedByRead, unless it is nil, is called if a read-only handler has changed its
	// entity. That check encodes the state.
	ReportChangedByRead func(error)
}

// Scope is the environment of one handler.
type Scope struct {
	// Context is canceled when the instance ends, and has the span of the request.
	Context context.Context
	Local   Local
	// Deadline is that of a call, or zero.
	Deadline time.Time
}

// Instance runs the handlers of one entity, one at a time. Requests are valid terms.
type Instance interface {
	HandleCall(s Scope, request term.Raw) Result
	HandleCast(s Scope, request term.Raw) Result
	HandleMessage(s Scope, request term.Raw) Result
	HandleAlarm(s Scope) Result
}

// Result is the result of a handler.
type Result struct {
	// Reply encodes the value of the handler, or Err. An alarm has none.
	Reply term.Raw
	Err   error
	// IsRefusal reports that no handler has run, or that it does not know the request. Other code
	// may accept that, so a keyed call gets no receipt.
	IsRefusal bool
	// Stops reports that the instance must exit.
	Stops bool
}

// Request is a request for a typed entity. A delete has neither Payload nor Code.
type Request struct {
	Kind, ID         string
	Payload          term.Raw
	IsCast, IsDelete bool
	// Key has an ID only in a keyed call.
	Key  entitykey.CallKey
	Code Code
}

// Code is the implementation of a kind.
type Code struct {
	// Type identifies the entity.Type.
	Type any
	// Start creates an instance of the kind. HasAlarms is set if that can handle an alarm.
	Start     func(Env) (Instance, error)
	HasAlarms bool
	// Methods iterates over the names of the handlers.
	Methods iter.Seq[etf.Atom]
	// CheckCast returns hosting.ErrUnknownRequest if there is no handler for a cast, or why the
	// handler could not decode it. The host then refuses the cast.
	CheckCast func(term.Raw) error
	// Schema returns the version and the migrations.
	Schema func() statemerge.Schema

	// The following are options of the Type.
	Version           uint64
	Idle              time.Duration
	Batch, Repeatable bool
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
