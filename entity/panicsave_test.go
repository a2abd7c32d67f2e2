package entity_test

import (
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
)

// undoer saves 1 and panics in its first call. Its Terminate then tries to undo that save.
type undoer struct {
	gen.Server
	undo   func(gen.Process) error
	result chan error
}

func (*undoer) HandleCall(p *gen.ServerProcess, _ gen.ServerFrom, _ etf.Term) (etf.Term, gen.ServerStatus) {
	var n int
	if err := entity.Load(p, &n); err != nil || n > 0 {
		return n, err
	}
	if err := entity.Save(p, 1); err != nil {
		return nil, err
	}
	panic("jammed")
}

func (a *undoer) Terminate(p *gen.ServerProcess, reason string) {
	if reason == "panic" {
		a.result <- a.undo(p)
	}
}

func TestTerminateCannotUndoSaveAfterPanic(t *testing.T) {
	t.Parallel()
	for name, undo := range map[string]func(gen.Process) error{
		"Save":  func(p gen.Process) error { return entity.Save(p, 0) },
		"Erase": entity.Erase,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			a := &undoer{undo: undo, result: make(chan error, 1)}
			f := start(t, 1, entity.Kind{Actor: a})
			require.ErrorIs(t, f.send(0, "a", get), paxoskv.ErrIndeterminate)
			require.ErrorContains(t, <-a.result, `only for the reason "shutdown"`)
			require.Equal(t, 1, f.call(0, "a", get))
		})
	}
}
