package entity_test

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/entity/entitytest"
	"github.com/paxoskv/paxoskv/paxoskvtest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// startWithRouter hosts a kind on node 0, and routes its requests from node 1.
func startWithRouter(t *testing.T, host gen.SupervisorChildSpec, o paxoskvtest.Options) *fixture {
	f := startWith(t, 2, entity.Kind{}, o)
	f.supervise(0, host)
	f.supervise(1, f.Host())
	return f
}

func (s *spans) options() (o paxoskvtest.Options) {
	o.Store.Traces = s
	return o
}

func TestTraceContinuesThroughHandlerAndSaveOnAnotherNode(t *testing.T) {
	t.Parallel()
	n, recorded := newNotes(t), new(spans)
	f := startWithRouter(t, n.kind.Host(), recorded.options())
	n.on, n.ctx = f.Node(1), recorded.root(t)
	require.NoError(t, n.do(func(s *note, c *entity.Context) error {
		s.Text = "saved"
		return n.replace.Cast(c, c, "b", s)
	}))
	recorded.await(t, "root/client run ok/server run ok/swap")
	recorded.await(t, "root/client run ok/server run ok/producer replace ok/consumer replace ok/swap")
	require.Error(t, n.do(func(*note, *entity.Context) error { return errors.New("database is down") }))
	recorded.await(t, "root/client run failed/server run failed")
}

func TestDeferredWorkHasProducerAndConsumerSpans(t *testing.T) {
	t.Parallel()
	recorded := new(spans)
	kind := &entity.Type[int]{Kind: entity.Kind{Name: "counters"}, Repeatable: true}
	kind.Alarm = func(*int, *entity.Context) error { return nil }
	ignore := func(*int, *entity.Context, any) (any, error) { return nil, nil }
	message, timer := entity.Handle(kind, "message", ignore), entity.Handle(kind, "timer", ignore)
	plan := entity.Handle(kind, "plan", func(_ *int, c *entity.Context, alarm time.Duration) (any, error) {
		message.Post(c, "receiver", nil)
		timer.Post(c, "receiver", nil, entity.At(c.Now().Add(time.Millisecond)))
		c.SetAlarm(c.Now().Add(alarm))
		return nil, nil
	})
	f := startWithRouter(t, kind.Host(), recorded.options())
	_, err := plan(recorded.root(t), f.Node(1), "soon", time.Millisecond)
	require.NoError(t, err)
	recorded.await(t, "root/client plan ok/server plan ok/producer message ok/consumer message ok")
	recorded.await(t, "root/client plan ok/server plan ok/producer timer ok/consumer timer ok")
	recorded.await(t, "consumer alarm ok")

	// The caller of FireAlarm waits for the handler.
	_, err = plan(recorded.root(t), f.Node(1), "late", time.Hour)
	require.NoError(t, err)
	require.NoError(t, entitytest.FireAlarm(recorded.root(t), f.Node(1), kind.Kind, "late"))
	recorded.await(t, "root/client alarm ok/server alarm ok")
}

func TestHandlerHasCallersTraceOnNodesWithoutTraces(t *testing.T) {
	t.Parallel()
	n, recorded := newNotes(t), new(spans)
	f := startWithRouter(t, n.kind.Host(), paxoskvtest.Options{})
	n.on, n.ctx = f.Node(1), recorded.root(t)
	require.NoError(t, n.look(func(_ *note, c *entity.Context) error {
		_, query := recorded.Tracer("").Start(c, "query")
		query.End()
		return nil
	}))
	recorded.await(t, "root/query")
}

func TestTraceContinuesThroughPlainActors(t *testing.T) {
	t.Parallel()
	kind, recorded := entity.Kind{Name: "counters"}, new(spans)
	kind.Actor = &counter{custom: func(p *gen.ServerProcess, _ gen.ServerFrom) (etf.Term, gen.ServerStatus) {
		ctx, cancel := context.WithTimeout(p.Context(), expect.Timeout)
		defer cancel()
		return true, kind.Call(ctx, p, "b", add, nil)
	}}
	f := startWithRouter(t, kind.Host(), recorded.options())
	require.NoError(t, f.Call(recorded.root(t), f.Node(1), "a", custom, nil))
	recorded.await(t, "root/client custom ok/server custom ok/client add ok/server add ok/swap")
}
