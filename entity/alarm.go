package entity

import (
	"time"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/internal/entities/hosting"
)

// The errors of an alarm that is refused. Nothing is saved, and the instance continues.
var (
	// ErrOldHosts: a host of the kind has release 0.4, and could not start the entity.
	ErrOldHosts = hosting.ErrOldHosts
	// ErrBadAlarm: the kind has no alarm handler, or the time is after the year 9999.
	ErrBadAlarm = hosting.ErrBadAlarm
)

// AlarmHandler is an actor whose entities have alarms.
type AlarmHandler interface {
	// HandleAlarm is called at least once for an alarm, and not before the clocks of a quorum have
	// reached its time. The entity starts if necessary.
	//
	// nil ends the alarm, unless the callback has set another. gen.ServerStatusStop also stops the
	// instance. After any other error or a crash, the call is repeated with a delay that doubles
	// from about 1 s to at most 1 min.
	HandleAlarm(p *gen.ServerProcess) error
}

// SaveWithAlarm is like [Save], and replaces the entity's one alarm atomically with the state. The
// zero time cancels the alarm, and a past one fires it at once. The actor must be an
// [AlarmHandler]. Unlike other errors, [ErrOldHosts] and [ErrBadAlarm] do not kill the instance.
func SaveWithAlarm(p gen.Process, state any, at time.Time) error {
	in := hosting.InstanceOf(p)
	if in == nil {
		return errNoInstance
	}
	return in.Save(state, &at)
}

// Alarm returns the time of the saved alarm of the instance p, or the zero time if there is none.
func Alarm(p gen.Process) time.Time {
	in := hosting.InstanceOf(p)
	if in == nil {
		return time.Time{}
	}
	return in.Alarm()
}

// Now returns the estimated time of the quorum's clocks, by which alarms fire. If p is no instance,
// it returns the local time.
func Now(p gen.Process) time.Time {
	in := hosting.InstanceOf(p)
	if in == nil {
		return time.Now()
	}
	return in.Now()
}
