package entity_test

import (
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

func addTo(total *int, _ *entity.Context, n int) (int, error) {
	*total += n
	return *total, nil
}

// startAdders hosts a Type with the handler add on node 0, and routes from node 1.
func startAdders(t *testing.T) (*fixture, entity.Method[int, int]) {
	f := startWith(t, 2, entity.Kind{}, paxoskvtest.Options{})
	adders := &entity.Type[int]{Kind: f.Kind}
	method := entity.Handle(adders, add, addTo)
	f.supervise(0, adders.Host())
	f.supervise(1, adders.Router())
	f.awaitHosts(1, 1)
	return f, method
}

func TestCastWithoutHandlerIsRefused(t *testing.T) {
	t.Parallel()
	f, _ := startAdders(t)
	newer := &entity.Type[int]{Kind: f.Kind}
	added := entity.Handle(newer, "reward", addTo)
	changed := entity.Handle(newer, add, func(*int, *entity.Context, string) (any, error) { return nil, nil })
	for i := range 2 {
		require.ErrorIs(t, added.Cast(apptest.Context(t), f.Node(i), "a", 1), entity.ErrUnknownRequest)
		require.ErrorIs(t, changed.Cast(apptest.Context(t), f.Node(i), "a", "one"), entity.ErrBadRequest)
	}
}

// castPlain sends gen_server casts to the host on node i.
func (f *fixture) castPlain(i int, id string, messages ...any) {
	sender := apptest.Spawn(f.t, f.Node(i))
	for _, m := range messages {
		require.NoError(f.t, sender.Send(f.Name, etf.Tuple{etf.Atom("$gen_cast"), etf.Tuple{etf.Atom("cast"), []byte(id), m}}))
	}
}

// callPlain sends a gen_server call to the host on node i.
func (f *fixture) callPlain(i int, request ...etf.Term) (reply etf.Term) {
	var err error
	apptest.Spawn(f.t, f.Node(i)).Do(f.t, func(p *gen.ServerProcess) (etf.Term, error) {
		reply, err = p.CallWithTimeout(f.Name, etf.Tuple(request), int(expect.Timeout.Seconds()))
		return nil, nil
	})
	require.NoError(f.t, err)
	return reply
}

func TestRefusedPlainCastIsLoggedAndSparesItsBatch(t *testing.T) {
	t.Parallel()
	f, method := startAdders(t)
	f.castPlain(1, "a", etf.Tuple{add, 1}, etf.Tuple{add, 2}, etf.Atom("reward"), etf.Tuple{add, 4})
	f.log.await(t, "casts=1 reason=unknown_request id=a")
	expect.Eventually(t, "the other casts are handled", func() (bool, any) {
		total, err := method(t.Context(), f.Node(1), "a", 0)
		return total == 7, err
	})
}

func TestPlainCallFollowsPlainCasts(t *testing.T) {
	t.Parallel()
	f := start(t, 2, entity.Kind{Actor: new(counter)})
	id := f.idOn(0)
	f.castPlain(1, id, slices.Repeat([]any{bump}, 1000)...)
	require.Equal(t, "{ok,1000}", term.Format(f.callPlain(1, etf.Atom("call"), []byte(id), get, expect.Timeout.Milliseconds())))
}

func TestStalledPlainCastsBlockNoDeleteAndAreLoggedAtStop(t *testing.T) {
	t.Parallel()
	f := start(t, 1, entity.Kind{Actor: &counter{init: func(*gen.ServerProcess, string) error { return errors.New("no database") }}})
	f.castPlain(0, "a", bump, bump)
	f.castPlain(0, "b", bump, bump, bump)
	require.Equal(t, etf.Atom("ok"), f.callPlain(0, etf.Atom("delete"), []byte("a")))
	require.NoError(t, f.Store(0).Close())
	f.log.await(t, "casts=2 reason=")
	f.log.await(t, "casts=3 reason=")
}

// The sender exceeds the limit of 4,096 waiting requests unless the host slows it down. The host
// ends that during a stall, which a loaded machine can cause too.
func TestFastSenderIsSlowedDownNearLimit(t *testing.T) {
	var isSent atomic.Bool
	var callbacks gapMeter
	f := start(t, 1, entity.Kind{Actor: &counter{custom: func(p *gen.ServerProcess, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
		callbacks.mark()
		if !isSent.Load() {
			time.Sleep(time.Millisecond)
		}
		p.State.(*count).n++
		return nil, gen.ServerStatusOK
	}}})
	ctx, casts := apptest.Context(t), 0
	callbacks.mark()
	for ; casts < 4500; casts++ {
		if err := f.Cast(ctx, f.Node(0), "a", custom); err != nil {
			require.ErrorIs(t, err, paxoskv.ErrBusy)
			require.Greater(t, callbacks.mark(), time.Second/2, "a cast is refused without a stall")
			break
		}
	}
	isSent.Store(true)
	expect.Eventually(t, "each acknowledged cast is handled", func() (bool, any) {
		n, err := f.try(0, "a", get)
		return n == casts, []any{n, err}
	})
}

// gapMeter measures the longest interval between events.
type gapMeter struct {
	mu      sync.Mutex
	last    time.Time
	longest time.Duration
}

// mark records an event, and returns the longest interval so far.
func (m *gapMeter) mark() time.Duration {
	m.mu.Lock()
	defer m.mu.Unlock()
	now := time.Now()
	if !m.last.IsZero() {
		m.longest = max(m.longest, now.Sub(m.last))
	}
	m.last = now
	return m.longest
}
