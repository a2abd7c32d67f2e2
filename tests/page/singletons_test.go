package page_test

import (
	"errors"
	"fmt"
	"sync/atomic"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/sup"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

// faulty fails to start, or else crashes after its start, until it is corrected.
type faulty struct {
	gen.Server
	startErr    error
	isCorrected *atomic.Bool
}

func (f *faulty) Init(p *gen.ServerProcess, _ ...etf.Term) error {
	if f.isCorrected.Load() {
		return nil
	}
	_ = p.Send(p.Self(), "work")
	return f.startErr
}

func (*faulty) HandleInfo(*gen.ServerProcess, etf.Term) gen.ServerStatus { panic("bad value") }

// The page of a node without the singletons shows their errors as text, until they have recovered.
func TestStatusPageReportsFailingSingletons(t *testing.T) {
	parts.Need(t, parts.Chromium)
	t.Parallel()
	const markup = "<img src=x onerror=pwned=1>"
	c, isCorrected := apptest.Cluster(t, 3), new(atomic.Bool)
	singleton := func(name etf.Atom, startErr error) gen.SupervisorChildSpec {
		return sup.Singleton(name, func(uint64) gen.SupervisorChildSpec {
			return gen.SupervisorChildSpec{Child: &faulty{startErr: startErr, isCorrected: isCorrected}}
		})
	}
	supervise(t, c, 1, singleton("scheduler", nil), singleton("mailer", errors.New("no credentials "+markup)))

	b := openPageOf(t, c.Store(0))
	b.shows("#findings .warning", "singleton scheduler keeps crashing", "panic: bad value",
		"singleton mailer runs nowhere", "no credentials "+markup, "Correct the cause")
	b.shows("#events li", "crashed on node1", "failed to start on node1")
	b.is("!/paxos_kv_/.test(document.querySelector('main').innerText)")
	b.is("typeof pwned === 'undefined' && !document.querySelector('img')")
	b.picture("failing-singletons.png")

	isCorrected.Store(true)
	for _, name := range []string{"scheduler", "mailer"} {
		b.shows("#placements tr", fmt.Sprint(name, "node1"))
	}
	b.is("!/singleton/.test(document.querySelector('#findings').innerText)")
	require.Empty(t, b.console())
}
