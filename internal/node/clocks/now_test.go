package clocks

import (
	"context"
	"errors"
	"sync"
	"testing"
	"time"
	"unsafe"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/ergoext"
	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/internal/node/peers"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// member is a connected member as the estimator's node sees it.
type member struct {
	// ahead is the offset of its clock, and quorum that of the quorum's time that it reports, if
	// any.
	ahead  time.Duration
	quorum *time.Duration
	// delay is how long it takes to reply. A silent one never does, and an old one sends a status
	// report.
	delay       time.Duration
	silent, old bool
}

// connect makes the members answer the requests of e.
func connect(e *Estimator, members map[string]member) {
	e.config.Connections = func() map[string]peers.Connection {
		conns := make(map[string]peers.Connection)
		for name := range members {
			conns[name] = peers.Connection{}
		}
		return conns
	}
	e.config.Call = func(ctx context.Context, name string, _ etf.Term) (ergoext.Reply, error) {
		m := members[name]
		if m.silent {
			<-ctx.Done()
			return ergoext.Reply{}, errors.New("no reply")
		}
		time.Sleep(m.delay)
		now := time.Now()
		reading := Reading{Node: name, Now: now.Add(m.ahead).UnixMicro()}
		if m.quorum != nil {
			reading.QuorumNow = now.Add(*m.quorum).UnixMicro()
		}
		if m.old {
			return ergoext.Reply{Asked: now, Came: now, Term: status.Report{Node: name, Now: reading.Now}}, nil
		}
		return ergoext.Reply{Asked: now, Came: now, Term: reading}, nil
	}
}

func TestNowIsTheTimeOfAQuorum(t *testing.T) {
	const hour = time.Hour
	type members = map[string]member
	for name, x := range map[string]struct {
		size    int
		vacant  int
		spare   bool
		old     members // sampled a minute ago
		members members
		want    time.Duration // ahead of this node's clock
	}{
		"alone":                          {size: 1},
		"slow, and just started":         {size: 3, members: members{"m1": {ahead: hour}, "m2": {ahead: hour}}, want: hour},
		"fast, and one reply is late":    {size: 3, members: members{"m1": {ahead: -hour}, "m2": {ahead: -hour, delay: 20 * time.Millisecond}}, want: -hour},
		"another is fast":                {size: 3, members: members{"m1": {ahead: hour}, "m2": {delay: 20 * time.Millisecond}}},
		"older nodes":                    {size: 3, members: members{"m1": {ahead: -hour, old: true}, "m2": {ahead: -hour, old: true}}, want: -hour},
		"a spare":                        {size: 3, spare: true, members: members{"m0": {ahead: -hour}, "m1": {ahead: -hour}}, want: -hour},
		"a spare behind a relay":         {size: 3, spare: true, members: members{"m0": {ahead: hour, quorum: new(-hour)}}, want: -hour},
		"one is silent":                  {size: 3, members: members{"m1": {}, "m2": {silent: true}}},
		"fast, and one is silent":        {size: 3, old: members{"m2": {ahead: -hour}}, members: members{"m1": {ahead: -hour}, "m2": {silent: true}}, want: -hour},
		"fast, and one was never read":   {size: 3, members: members{"m1": {ahead: -hour, quorum: new(-hour)}}, want: -hour},
		"slow, and no node has read one": {size: 3, members: members{"m1": {ahead: hour}}, want: hour},
		"the others have been set":       {size: 3, old: members{"m1": {}, "m2": {}}, members: members{"m1": {ahead: hour}, "m2": {ahead: hour}}, want: hour},
		"five, two are fast":             {size: 5, members: members{"m1": {ahead: hour}, "m2": {ahead: hour}, "m3": {delay: 20 * time.Millisecond}, "m4": {}}},
		"growing, and another is slow":   {size: 4, vacant: 1, members: members{"m1": {ahead: -hour}, "m2": {}}},
		"growing, and this one is slow":  {size: 4, vacant: 1, members: members{"m1": {ahead: hour}, "m2": {ahead: hour}}, want: hour},
		"growing, and another is fast":   {size: 4, vacant: 1, members: members{"m1": {ahead: hour}, "m2": {}}},
		"two of three seats, one slow":   {size: 3, vacant: 1, members: members{"m1": {ahead: -hour}}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			e, _ := newEstimator(x.size - x.vacant)
			e.config.Membership().Size = x.size
			if x.spare {
				e.config.Name = "spare"
			}
			for name, m := range x.old {
				e.Record(name, time.Now().Add(-time.Minute), m.ahead, time.Millisecond)
			}
			connect(e, x.members)
			ctx, cancel := context.WithTimeout(t.Context(), expect.Timeout)
			defer cancel()
			before := time.Now()
			now, err := e.Now(ctx)
			require.NoError(t, err)
			require.WithinRange(t, now, before.Add(x.want-time.Millisecond), time.Now().Add(x.want+10*time.Millisecond))
		})
	}
}

func TestNowDoesNotRelyOnTheLocalClockAlone(t *testing.T) {
	e, _ := newEstimator(3)
	connect(e, nil)
	ctx, cancel := context.WithTimeout(t.Context(), 2*recheckInterval)
	defer cancel()
	_, err := e.Now(ctx)
	require.ErrorIs(t, err, context.DeadlineExceeded)
}

// A step of the local clock makes a sample old at once. The members' clocks may have been set too.
func TestNowReadsAgainRightAfterARead(t *testing.T) {
	e, _ := newEstimator(3)
	connect(e, map[string]member{"m1": {ahead: time.Hour}, "m2": {ahead: time.Hour}})
	for _, name := range []string{"m1", "m2"} {
		e.Record(name, time.Now().Add(-time.Minute), 0, time.Millisecond)
		e.members[name].asked = time.Now()
	}
	before := time.Now()
	now, err := e.Now(t.Context())
	require.NoError(t, err)
	require.WithinRange(t, now, before.Add(time.Hour-time.Millisecond), time.Now().Add(time.Hour+10*time.Millisecond))
}

func TestSampleIsOldIfTheLocalClockStepsDuringItsRead(t *testing.T) {
	e, _ := newEstimator(2)
	e.config.Call = func(_ context.Context, name string, _ etf.Term) (ergoext.Reply, error) {
		came := time.Now()
		asked := onWallClock(came, -time.Hour)
		return ergoext.Reply{Asked: asked, Came: came, Term: Reading{Node: name, Now: asked.UnixMicro()}}, nil
	}
	e.readClock("m1")
	require.True(t, e.members["m1"].isSampled())
	require.False(t, e.members["m1"].isYounger(time.Now(), time.Minute))
}

// onWallClock moves the wall clock reading of t by whole seconds, and keeps its monotonic reading.
// Package time cannot.
func onWallClock(t time.Time, step time.Duration) time.Time {
	const secondsShift = 30 // the position of the seconds in the first word of a Time with a monotonic reading
	*(*uint64)(unsafe.Pointer(&t)) += uint64(step/time.Second) << secondsShift
	return t
}

func TestConcurrentCallsOfNowShareARead(t *testing.T) {
	e, _ := newEstimator(2)
	connect(e, map[string]member{"m1": {}})
	asked, reply, call := make(chan struct{}, 100), make(chan struct{}), e.config.Call
	e.config.Call = func(ctx context.Context, name string, request etf.Term) (ergoext.Reply, error) {
		asked <- struct{}{}
		<-reply
		return call(ctx, name, request)
	}
	var calls sync.WaitGroup
	for range cap(asked) {
		calls.Go(func() { e.tryNow() })
	}
	calls.Wait()
	expect.Receive(t, "a request", asked)
	require.Empty(t, asked)
	close(reply)
}

func TestReadingHasQuorumTimeOnlyIfSamplesDecideIt(t *testing.T) {
	e, _ := newEstimator(3, time.Hour)
	require.Zero(t, e.Reading().QuorumNow)
	e.recordNow("m2", time.Hour, time.Millisecond)
	r := e.Reading()
	require.InDelta(t, time.Hour.Microseconds(), r.QuorumNow-r.Now, 10_000)
}

// A slow node that cannot reach one member would otherwise notify its holders late.
func TestUnreadClockIsAssumedToShowQuorumTime(t *testing.T) {
	e, _ := newEstimator(3)
	connect(e, map[string]member{"m1": {ahead: time.Hour, quorum: new(time.Hour)}})
	e.Poll()
	expect.Eventually(t, "a sample", e.KnowsQuorum)
	require.WithinDuration(t, time.Now().Add(time.Hour), e.LatestTime(), time.Minute)
	offsets, _ := e.Offsets()
	require.NotContains(t, offsets, "m2")
}
