package entity_test

import (
	"math"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// stepper is an entity that runs a job of messages to its own pid, and has no requests.
type stepper struct {
	gen.Server
	steps int
	// left gets the number of remaining steps of each instance that stops.
	left chan int
}

const stepTime = 20 * time.Millisecond

func newStepper(steps int) *stepper { return &stepper{steps: steps, left: make(chan int, 100)} }

func (s *stepper) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	p.State = s.steps
	return p.Send(p.Self(), etf.Atom("step"))
}

func (s *stepper) HandleInfo(p *gen.ServerProcess, step etf.Term) gen.ServerStatus {
	time.Sleep(stepTime)
	p.State = p.State.(int) - 1
	if p.State == 0 {
		return gen.ServerStatusOK
	}
	return p.Send(p.Self(), step)
}

func (s *stepper) Terminate(p *gen.ServerProcess, _ string) { s.left <- p.State.(int) }

func TestIdleStopFollowsJobOfMessages(t *testing.T) {
	t.Parallel()
	actor := newStepper(30)
	start(t, 1, entity.Kind{Actor: actor, Idle: 5 * stepTime}).pid(0, "alice")
	require.Zero(t, expect.Receive(t, "the idle stop", actor.left))
}

func TestInterruptibleJobStopsAsIdle(t *testing.T) {
	t.Parallel()
	actor := newStepper(math.MaxInt)
	start(t, 1, entity.Kind{Actor: actor, Idle: 5 * stepTime, Interruptible: true}).pid(0, "alice")
	require.Positive(t, expect.Receive(t, "the idle stop", actor.left))
}

func TestInterruptibleJobMoves(t *testing.T) {
	t.Parallel()
	actor := newStepper(math.MaxInt)
	f := startWith(t, 2, entity.Kind{Actor: actor, Interruptible: true}, paxoskvtest.Options{})
	f.host(0, f.Kind)
	for _, id := range ids(30) { // so that the second host gets any
		f.pid(0, id)
	}
	f.host(1, f.Kind)
	require.Positive(t, expect.Receive(t, "a move", actor.left))
}
