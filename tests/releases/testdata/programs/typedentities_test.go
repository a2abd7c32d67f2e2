package programs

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

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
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
	return v.do(testContext(t), on, "ann", 0)
}

func (v *visitors) mustCall(t *testing.T, on entity.Local, handler func(*visitor, *entity.Context) error) int {
	t.Helper()
	visits, err := v.call(t, on, handler)
	require.NoError(t, err)
	return visits
}

func storeOf(t *testing.T, n node.Node) *paxoskv.Store {
	kv, err := paxoskv.Of(n)
	require.NoError(t, err)
	return kv
}

var visitorKey = etf.Tuple{etf.Atom("paxos_kv_entity"), etf.Atom("visitors"), []byte("ann")}

// storeVisitor stores the state that other code has left.
func storeVisitor(t *testing.T, n node.Node, state string) {
	record, err := term.Parse("{idle," + state + "}")
	require.NoError(t, err)
	_, err = storeOf(t, n).Set(testContext(t), visitorKey, record)
	require.NoError(t, err)
}

func storedVisitor(t *testing.T, n node.Node) string {
	e, err := storeOf(t, n).Get(testContext(t), visitorKey)
	require.NoError(t, err)
	return term.Format(e.Value)
}

// The method Unwrap of a nil *fs.PathError panics. With release 0.6, that ended the program.
func TestHandlerReturnsNilPointerAsError(t *testing.T) {
	brokenIn(t, "0.6")
	v := newVisitors()
	n := v.start(t)
	_, err := v.call(t, n, func(*visitor, *entity.Context) error { return (*fs.PathError)(nil) })
	require.Error(t, err)
	require.Equal(t, 1, v.mustCall(t, n, countVisit))
}

// Release 0.6 took a struct that gets its first ID for another one.
func TestUnknownFieldSurvivesFirstID(t *testing.T) {
	brokenIn(t, "0.6")
	v := newVisitors()
	n := v.start(t)
	storeVisitor(t, n, `#{'ID'=><<>>,'Visits'=>1,'Email'=><<"ann@example.com">>}`)
	v.mustCall(t, n, func(s *visitor, c *entity.Context) error {
		s.ID = c.ID
		return nil
	})
	require.Contains(t, storedVisitor(t, n), "ann@example.com")
}

// Release 0.5 gave the fields of a struct to its replacement, which was a wrong result.
func TestUnknownFieldDoesNotPassToAnotherID(t *testing.T) {
	v := newVisitors()
	n := v.start(t)
	storeVisitor(t, n, `#{'ID'=><<"ann">>,'Visits'=>1,'Email'=><<"ann@example.com">>}`)
	v.mustCall(t, n, func(s *visitor, _ *entity.Context) error {
		*s = visitor{ID: "bob"}
		return nil
	})
	require.Equal(t, release == "0.5", strings.Contains(storedVisitor(t, n), "ann@example.com"))
}

// Releases 0.5 and 0.6 erased the field to make the state fit, which was a wrong result.
func TestSaveDoesNotDropUnknownFieldToFit(t *testing.T) {
	v, half := newVisitors(), strings.Repeat("x", 8<<20)
	n := v.start(t)
	_, err := storeOf(t, n).Set(testContext(t), visitorKey, etf.Tuple{etf.Atom("idle"), map[etf.Atom][]byte{"Photo": []byte(half)}})
	require.NoError(t, err)
	_, err = v.call(t, n, func(s *visitor, _ *entity.Context) error {
		s.ID = half
		return nil
	})
	if release == "0.5" || release == "0.6" {
		require.NoError(t, err)
	} else {
		require.ErrorIs(t, err, entity.ErrFailed)
	}
}

// Release 0.5 ignored a field that is stored under a binary key, which was a wrong result.
func TestFieldWithBinaryKeyMustFit(t *testing.T) {
	v := newVisitors()
	n := v.start(t)
	storeVisitor(t, n, `#{'Visits'=>1,<<"ID">>=>7}`)
	_, err := v.call(t, n, countVisit)
	if release == "0.5" {
		require.NoError(t, err)
	} else {
		require.ErrorIs(t, err, entity.ErrStartFailed)
	}
}

// Release 0.5 acknowledged a cast that no handler could take, which was a wrong result.
func TestCastWithoutHandlerIsRefused(t *testing.T) {
	v := newVisitors()
	n := v.start(t)
	unknown := v.Cast(testContext(t), n, "ann", etf.Atom("other"))
	misfit := v.Cast(testContext(t), n, "ann", etf.Tuple{etf.Atom("do"), []byte("text")})
	if release == "0.5" {
		require.NoError(t, unknown)
		require.NoError(t, misfit)
		return
	}
	require.ErrorIs(t, unknown, entity.ErrUnknownRequest)
	require.ErrorIs(t, misfit, entity.ErrBadRequest)
}

// Release 0.5 refused a call at once by an estimate. Both errors mean that it was not delivered.
func TestCallBehindLongQueueIsNotDelivered(t *testing.T) {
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
		require.NoError(t, v.do.Cast(testContext(t), n, "ann", 0))
	}
	ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
	defer cancel()
	_, err := v.do(ctx, n, "ann", 0)
	if release == "0.5" {
		require.ErrorIs(t, err, paxoskv.ErrBusy)
	} else {
		require.ErrorIs(t, err, entity.ErrUnavailable)
	}
}

// A delete waits for an acknowledged cast, even beyond its timeout. Release 0.6 ended a cast that
// had exceeded the shutdown time, but only in the last 2 s of the delete.
func TestDeleteBehindLongCallback(t *testing.T) {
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
		require.NoError(t, v.do.Cast(testContext(t), n, "ann", 0))
		expect.Receive(t, "the callback begins", began)
		ctx, cancel := context.WithTimeout(t.Context(), timeout)
		defer cancel()
		err := v.Delete(ctx, n, "ann")
		return expect.Receive(t, "the callback ends", ended), err
	}
	callbackErr, err := deleteWithin(patience, 500*time.Millisecond)
	require.NoError(t, err)
	require.NoError(t, callbackErr)

	callbackErr, _ = deleteWithin(2*time.Second, 3*time.Second)
	require.Equal(t, release != "0.6", callbackErr == nil, "the callback has finished: %v", callbackErr)
}

// Release 0.6 did not slow down an entity that casts, so the drain could not finish its burst.
func TestCleanStopFinishesBurstOfEntity(t *testing.T) {
	brokenIn(t, "0.6")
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
	require.NoError(t, v.do.Cast(testContext(t), n, "sender", 0))
	require.NoError(t, expect.Receive(t, "the burst is acknowledged", sent))
	serviceTime.Store(int64(10 * time.Millisecond)) // a margin for a loaded machine
	storeOf(t, n).Close()
	require.EqualValues(t, samples+burst, handled.Load())
}

// The World of release 0.5 gave other results than a cluster.
func TestWorldGivesResultsOfCluster(t *testing.T) {
	v, w, isOld := newVisitors(), entitytest.New(t), release == "0.5"
	var tokens []uint64
	for range 2 {
		v.mustCall(t, w, func(_ *visitor, c *entity.Context) error {
			tokens = append(tokens, c.Token())
			return nil
		})
	}
	require.Equal(t, isOld, tokens[0] != tokens[1], "each request has a new instance")

	_, err := v.do(t.Context(), w, strings.Repeat("x", 1025), 0)
	require.Equal(t, isOld, err == nil, "an id is too long: %v", err)

	ctx, cancel := context.WithCancel(t.Context())
	v.handler = func(*visitor, *entity.Context) error {
		cancel()
		return nil
	}
	_, err = v.do(ctx, w, "ann", 0)
	require.Equal(t, isOld, err == nil, "the caller has stopped waiting: %v", err)

	_, err = v.call(t, w, func(s *visitor, _ *entity.Context) error {
		s.ID = strings.Repeat("x", 16<<20)
		return nil
	})
	require.Equal(t, isOld || release == "0.6", err == nil, "a state is too large: %v", err)
}
