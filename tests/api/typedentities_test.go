package api_test

import (
	"context"
	"io/fs"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/ergo-services/ergo/node"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// visitor is the state of the entities in this file.
type visitor struct {
	ID     string
	Visits int
}

// visitors is a kind whose handler do runs the function that was set last.
type visitors struct {
	*entity.Type[visitor]
	handler func(*visitor, *entity.Context) error
	do      entity.Method[int, int]
}

func newVisitors() *visitors {
	v := &visitors{Type: &entity.Type[visitor]{Kind: entity.Kind{Name: "visitors"}}, handler: countVisit}
	v.do = entity.Handle(v.Type, "do", func(s *visitor, c *entity.Context, _ int) (int, error) {
		err := v.handler(s, c)
		return s.Visits, err
	})
	return v
}

func countVisit(s *visitor, _ *entity.Context) error {
	s.Visits++
	return nil
}

// start hosts the kind on a new node.
func (v *visitors) start(t *testing.T) node.Node {
	n := apptest.Store(t)
	_, err := n.Spawn("", gen.ProcessOptions{}, apptest.Supervisor(v.Host()))
	require.NoError(t, err)
	expect.Eventually(t, "the host serves", func() bool { return len(v.Hosts(n)) == 1 })
	return n
}

func (v *visitors) call(t *testing.T, on entity.Local, handler func(*visitor, *entity.Context) error) (int, error) {
	v.handler = handler
	return v.do(apptest.Context(t), on, "ann", 0)
}

func (v *visitors) mustCall(t *testing.T, on entity.Local, handler func(*visitor, *entity.Context) error) int {
	t.Helper()
	visits, err := v.call(t, on, handler)
	require.NoError(t, err)
	return visits
}

var visitorKey = etf.Tuple{etf.Atom("paxos_kv_entity"), etf.Atom("visitors"), []byte("ann")}

// storeVisitor stores the state that other code has left.
func storeVisitor(t *testing.T, n node.Node, state string) {
	record, err := term.Parse("{idle," + state + "}")
	require.NoError(t, err)
	_, err = apptest.Handle(t, n).Set(apptest.Context(t), visitorKey, record)
	require.NoError(t, err)
}

func storedVisitor(t *testing.T, n node.Node) string {
	e, err := apptest.Handle(t, n).Get(apptest.Context(t), visitorKey)
	require.NoError(t, err)
	return term.Format(e.Value)
}

// The method Unwrap of a nil *fs.PathError panics.
func TestHandlerReturnsNilPointerAsError(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	v := newVisitors()
	n := v.start(t)
	_, err := v.call(t, n, func(*visitor, *entity.Context) error { return (*fs.PathError)(nil) })
	require.Error(t, err)
	require.Equal(t, 1, v.mustCall(t, n, countVisit))
}

// A struct that gets its first ID is still the same one.
func TestUnknownFieldSurvivesFirstID(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	v := newVisitors()
	n := v.start(t)
	storeVisitor(t, n, `#{'ID'=><<>>,'Visits'=>1,'Email'=><<"ann@example.com">>}`)
	v.mustCall(t, n, func(s *visitor, c *entity.Context) error {
		s.ID = c.ID
		return nil
	})
	require.Contains(t, storedVisitor(t, n), "ann@example.com")
}

func TestUnknownFieldDoesNotPassToAnotherID(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	v := newVisitors()
	n := v.start(t)
	storeVisitor(t, n, `#{'ID'=><<"ann">>,'Visits'=>1,'Email'=><<"ann@example.com">>}`)
	_, err := v.call(t, n, func(s *visitor, _ *entity.Context) error {
		*s = visitor{ID: "bob"}
		return nil
	})
	require.ErrorContains(t, err, "the stored field Email would be lost")
	require.NotContains(t, storedVisitor(t, n), "bob")
}

func TestFieldWithBinaryKeyMustFit(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	v := newVisitors()
	n := v.start(t)
	storeVisitor(t, n, `#{'Visits'=>1,<<"ID">>=>7}`)
	_, err := v.call(t, n, countVisit)
	require.ErrorIs(t, err, entity.ErrStartFailed)
}

func TestCallBehindLongQueueIsNotDelivered(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	v := newVisitors()
	n := v.start(t)
	blocked := make(chan struct{})
	defer close(blocked)
	const samples = 5
	for range samples {
		v.mustCall(t, n, func(s *visitor, c *entity.Context) error {
			s.Visits++
			if s.Visits > samples {
				<-blocked
			} else {
				time.Sleep(30 * time.Millisecond)
			}
			return nil
		})
	}
	for range 20 {
		require.NoError(t, v.do.Cast(apptest.Context(t), n, "ann", 0))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	_, err := v.do(ctx, n, "ann", 0)
	require.ErrorIs(t, err, entity.ErrUnavailable)
}

// A delete waits for an acknowledged cast, even beyond its timeout.
func TestDeleteBehindLongCallback(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	v := newVisitors()
	v.Shutdown = 100 * time.Millisecond
	n := v.start(t)
	deleteWithin := func(timeout, callbackTime time.Duration) (callbackErr, _ error) {
		began, ended := make(chan struct{}), make(chan error, 1)
		v.handler = func(_ *visitor, c *entity.Context) error {
			close(began)
			select {
			case <-c.Done():
			case <-time.After(callbackTime):
			}
			ended <- c.Err()
			return nil
		}
		require.NoError(t, v.do.Cast(apptest.Context(t), n, "ann", 0))
		expect.Receive(t, "the callback begins", began)
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		err := v.Delete(ctx, n, "ann")
		return expect.Receive(t, "the callback ends", ended), err
	}
	callbackErr, err := deleteWithin(expect.Timeout, 500*time.Millisecond)
	require.NoError(t, err)
	require.NoError(t, callbackErr)

	callbackErr, _ = deleteWithin(2*time.Second, 3*time.Second)
	require.NoError(t, callbackErr)
}

// An entity that casts is slowed down, so that the drain can finish its burst.
func TestCleanStopFinishesBurstOfEntity(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	const burst = 200
	v, sent := newVisitors(), make(chan error, 1)
	v.Shutdown = 2 * time.Second
	var handled, serviceTime atomic.Int64
	serviceTime.Store(int64(20 * time.Millisecond))
	v.handler = func(_ *visitor, c *entity.Context) (err error) {
		if c.ID != "sender" {
			time.Sleep(time.Duration(serviceTime.Load()))
			handled.Add(1)
			return nil
		}
		for i := 0; i < burst && err == nil; i++ {
			err = v.do.Cast(c, c, "ann", 0)
		}
		sent <- err
		return nil
	}
	n := v.start(t)
	const samples = 8 // for the host's estimate
	for range samples {
		v.mustCall(t, n, v.handler)
	}
	require.NoError(t, v.do.Cast(apptest.Context(t), n, "sender", 0))
	require.NoError(t, expect.Receive(t, "the burst is acknowledged", sent))
	serviceTime.Store(int64(10 * time.Millisecond)) // a margin for a loaded machine
	apptest.Handle(t, n).Close()
	require.EqualValues(t, samples+burst, handled.Load())
}

func TestWorldGivesResultsOfCluster(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	v, w := newVisitors(), entitytest.New(t)
	var tokens []uint64
	for range 2 {
		v.mustCall(t, w, func(_ *visitor, c *entity.Context) error {
			tokens = append(tokens, c.Token())
			return nil
		})
	}
	require.Equal(t, tokens[0], tokens[1], "both requests have the same instance")

	_, err := v.do(t.Context(), w, strings.Repeat("x", 1025), 0)
	require.Error(t, err, "an id is too long")

	ctx, cancel := context.WithCancel(t.Context())
	v.handler = func(*visitor, *entity.Context) error {
		cancel()
		return nil
	}
	_, err = v.do(ctx, w, "ann", 0)
	require.Error(t, err, "the caller has stopped waiting")

	_, err = v.call(t, w, func(s *visitor, _ *entity.Context) error {
		s.ID = strings.Repeat("x", 16<<20)
		return nil
	})
	require.Error(t, err, "a state is too large")
}
