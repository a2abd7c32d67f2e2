package entities

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv"
	"github.com/paxoskv/paxoskv/entity"
	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// This file has the methods with which a scene drives ledgers, and inspects their states, receipts
// and messages.

// ledgers are the options of a repeatable host of ledgers.
var ledgers = options{actor: ledger, repeatable: true}

// The results of a handler that has returned an error.
const (
	declined       = "{ok,{error,declined}}"
	unknownRequest = "{ok,{error,unknown_request}}"
	noDatabase     = `{ok,{error,{failed,<<"no_database">>}}}`
)

// noted returns the result of an action after which a ledger has n notes.
func noted(n int) string { return fmt.Sprintf("{ok,{ok,%d}}", n) }

func (s *scene) encode(a action) term.Raw {
	encoded, err := term.Encode(etf.Tuple{etf.Atom("act"), statemerge.Elixir.Wrap(a)})
	require.NoError(s, err)
	return encoded
}

// text returns the request for an action, in Erlang syntax.
func (s *scene) text(a action) string {
	request, err := term.Decode(s.encode(a))
	require.NoError(s, err)
	return term.Format(request)
}

// act sends a plain call from the caller.
func (s *scene) act(id string, a action) pending { return s.call(id, s.text(a)) }

// once sends a keyed call from the caller. With the zero key, that generates one.
func (s *scene) once(id string, key entity.Key, a action) pending {
	return s.onceFrom(s.caller, id, key, a)
}

func (s *scene) onceFrom(from driver, id string, key entity.Key, a action) pending {
	r := s.request(opOnce, id, s.text(a))
	r.key = key
	return s.send(from, r)
}

// to returns a message with a note for an entity of the scene's kind.
func (s *scene) to(id, note string) post {
	return post{Kind: etf.Atom(s.kind), ID: id, Action: action{Note: note}}
}

func (p post) at(time int64) post {
	p.At = time
	return p
}

func (p post) following() post {
	p.Follows = true
	return p
}

// post makes an entity post messages in one handler, which adds the note "post".
func (s *scene) post(sender string, posts ...post) {
	s.Helper()
	require.Regexp(s, `^{ok,{ok,\d+}}$`, s.act(sender, action{Note: "post", Posts: posts}).result())
}

// ledgerState reads the saved state, and sends no request that could start the entity.
func (s *scene) ledgerState(id string) (state ledgerState) {
	s.Helper()
	e, err := s.store.Get(apptest.Context(s), s.recordKey(id))
	if errors.Is(err, paxoskv.ErrNotFound) {
		return state
	}
	require.NoError(s, err)
	r, err := entitykey.ParseRecord(e.Raw)
	require.NoError(s, err)
	if r.State != nil {
		require.NoError(s, statemerge.Elixir.Decode(r.State, &state))
	}
	return state
}

// notes returns the saved notes, separated by spaces.
func (s *scene) notes(id string) string { return strings.Join(s.ledgerState(id).Notes, " ") }

func (s *scene) awaitNotes(id, want string) {
	s.Helper()
	await(s, "the notes of "+id, want, func() string { return s.notes(id) })
}

func (s *scene) requireNotes(id, want string) {
	s.Helper()
	require.Equal(s, want, s.notes(id), "the notes of %s", id)
}

// runs returns how often d has begun the action with a note.
func (s *scene) runs(d driver, id, note string) int { return d.passes(held, label(id, note)) }

// tickets returns those of all messages that an entity has posted.
func (s *scene) tickets(sender string) (tickets []entitykey.Ticket) {
	s.Helper()
	for _, text := range s.ledgerState(sender).Tickets {
		ticket, isValid := entitykey.ParseTicket(string(text))
		require.True(s, isValid, text)
		tickets = append(tickets, ticket)
	}
	return tickets
}

func (s *scene) message(t entitykey.Ticket) entitykey.Message {
	s.Helper()
	e, err := s.store.Get(apptest.Context(s), t.Key())
	require.NoError(s, err)
	m, err := entitykey.ParseMessage(t, e.Raw)
	require.NoError(s, err)
	return m
}

// awaitFailures waits until a message has recorded at least n failed attempts.
func (s *scene) awaitFailures(t entitykey.Ticket, n uint64) (m entitykey.Message) {
	s.Helper()
	await(s, "the failures of the message to "+t.ID, n, func() uint64 {
		m = s.message(t)
		return min(m.Failures, n)
	})
	return m
}

// awaitMessages waits until exactly these messages to the kind are pending.
func (s *scene) awaitMessages(want ...entitykey.Ticket) {
	s.Helper()
	expect.Eventually(s, fmt.Sprint("the pending messages ", want), func() (bool, any) {
		var found []entitykey.Ticket
		for e, err := range s.store.WithPrefix(entitykey.MessagesOf(etf.Atom(s.kind))).Keys(apptest.Context(s)) {
			require.NoError(s, err)
			key, err := term.Encode(e.Key)
			require.NoError(s, err)
			ticket, isMessage := entitykey.ParseMessageKey(key)
			require.True(s, isMessage, e.Key)
			found = append(found, ticket)
		}
		isUnwanted := func(t entitykey.Ticket) bool { return !slices.Contains(want, t) }
		return len(found) == len(want) && !slices.ContainsFunc(found, isUnwanted), found
	})
}

// drop deletes a message as an operator does, even if a failure changes it meanwhile.
func (s *scene) drop(t entitykey.Ticket) {
	s.Helper()
	require.NoError(s, s.store.Txn().Delete(t.Key()).Commit(apptest.Context(s)))
}

// awaitMessagePoll returns once d has found a timer by a poll, and has handled it after a time.
// The timer is put into the store, so nothing notifies d.
func (s *scene) awaitMessagePoll(d driver, at int64) {
	s.Helper()
	id := s.id(d)
	s.putMessage(entitykey.Message{Ticket: s.newTicket(id, at), IsTimer: true}, action{Note: "poll"})
	s.awaitNotes(id, "poll")
}

func (s *scene) newTicket(id string, at int64) entitykey.Ticket {
	return entitykey.Ticket{Kind: etf.Atom(s.kind), ID: id, Position: entitykey.Position{At: at}}
}

func (s *scene) putMessage(m entitykey.Message, a action) {
	s.Helper()
	m.Request = s.encode(a)
	_, err := s.store.Set(apptest.Context(s), m.Key(), m.Value())
	require.NoError(s, err)
}

// receipts returns the receipts of the kind.
func (s *scene) receipts() (all []paxoskv.Entry) {
	s.Helper()
	for listed, err := range s.store.WithPrefix(entitykey.ReceiptsOf(etf.Atom(s.kind))).Keys(apptest.Context(s)) {
		require.NoError(s, err)
		e, err := s.store.Get(apptest.Context(s), listed.Key)
		require.NoError(s, err)
		all = append(all, e)
	}
	return all
}
