package api_test

import (
	"errors"
	"fmt"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/ergo-services/ergo/gen"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/internal/serve/request"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
)

// fixedReply is a server that has one reply to all calls.
type fixedReply struct {
	gen.Server
	reply etf.Term
}

func (s *fixedReply) HandleCall(*gen.ServerProcess, gen.ServerFrom, etf.Term) (etf.Term, gen.ServerStatus) {
	return s.reply, gen.ServerStatusOK
}

func TestUnknownReplyToChangeIsIndeterminate(t *testing.T) {
	t.Parallel()
	n := apptest.Node(t)
	p := apptest.Spawn(t, n)
	errorOf := func(_ any, err error) error { return err }
	for i, c := range []struct {
		reply           string
		unsealed, known bool
	}{
		{reply: `novel`},
		{reply: `{error, novel}`},
		{reply: `{error, {novel, <<"text">>}}`},
		{reply: `{error, 7}`},
		{reply: `{error, busy}`, known: true},
		{reply: `novel`, unsealed: true},
		{reply: `ok`, unsealed: true},
		{reply: `{error, {bad_request, <<"text">>}}`, unsealed: true, known: true},
	} {
		reply, err := term.Parse(c.reply)
		require.NoError(t, err)
		if !c.unsealed {
			reply, err = request.Seal(reply)
			require.NoError(t, err)
		}
		s := paxoskv.Servers{Bucket: fmt.Sprint("b", i)}
		for _, role := range []string{".Proposer", ".Learner"} {
			_, err = n.Spawn(s.Bucket+role, gen.ProcessOptions{}, &fixedReply{reply: reply})
			require.NoError(t, err)
		}
		for _, err := range []error{
			errorOf(s.Set("k", 1).Call(p)),
			errorOf(s.Empty().Call(p)),
			errorOf(s.TryLock("k", nil).Call(p)),
			errorOf(s.Commit(new(paxoskv.Txn).Set("k", 1)).Call(p)),
		} {
			require.Error(t, err)
			require.Equal(t, !c.known, errors.Is(err, paxoskv.ErrIndeterminate), "%+v: %v", c, err)
		}
		_, err = s.Get("k").Call(p)
		require.Error(t, err)
		require.NotErrorIs(t, err, paxoskv.ErrIndeterminate)
	}
}
