package entities

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/apptest"
	"github.com/paxoskv/paxoskv/tests/support/beam"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/erlclient"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/spawn"
)

// manyFailures gives an alarm or a message a backoff of at least 30 s after its next failure, so
// that only a retry runs it during a scenario.
const manyFailures = 20

// operator is a scene with the command.
type operator struct {
	*scene
	command cluster.Command
}

func newOperator(s *scene, network beam.Network) operator {
	return operator{s, cluster.Command{Cookie: network.Cookie, Mapper: network.EPMDPort}}
}

// row has the fields that "paxoskv entity" prints as JSON.
type row struct {
	ID                                string `json:"id_json"`
	Type, Ticket, Result, Error, Node string
	Failures                          uint64
	FailedOn                          string    `json:"failed_on"`
	FailedAt                          time.Time `json:"failed_at"`
	NextAttempt                       time.Time `json:"next_attempt"`
	DroppedMessages                   int       `json:"dropped_messages"`
}

// entity runs the command for the scene's kind.
func (o operator) entity(wantStatus int, args ...string) (out, errs string) {
	o.Helper()
	args = append([]string{"entity", o.kind, "--at", o.caller.name(), "--timeout", "30s"}, args...)
	out, errs, status := o.command.Run(o.T, args...)
	require.Equal(o, wantStatus, status, "%v: %s%s", args, out, errs)
	return out, errs
}

func (o operator) rows(wantStatus int, args ...string) (rows []row) {
	o.Helper()
	out, _ := o.entity(wantStatus, append(args, "-o", "json")...)
	for line := range strings.Lines(out) {
		rows = append(rows, row{})
		require.NoError(o, json.Unmarshal([]byte(line), &rows[len(rows)-1]))
	}
	return rows
}

func (o operator) onlyRow(wantStatus int, args ...string) row {
	o.Helper()
	rows := o.rows(wantStatus, args...)
	require.Len(o, rows, 1)
	return rows[0]
}

// requireFailure checks a row of --failing or --show after the first failure on d.
func (o operator) requireFailure(r row, d driver, cause string) {
	o.Helper()
	require.Contains(o, r.Error, cause)
	require.Equal(o, d.name(), r.FailedOn)
	require.Greater(o, r.Failures, uint64(manyFailures))
	require.WithinDuration(o, time.Now(), r.FailedAt, time.Hour)
	require.WithinRange(o, r.NextAttempt, r.FailedAt.Add(29*time.Second), r.FailedAt.Add(61*time.Second))
}

// failAlarm gives a counter an alarm, and returns when that has failed once more than manyFailures.
func (s *scene) failAlarm(id string) {
	s.Helper()
	s.restore(map[string]string{id: fmt.Sprintf("{idle,0,#{alarm => {1,1,1},failures => %d}}", manyFailures)})
	await(s, "a further failure", true, func() bool { return s.record(id).Alarm.Failures > manyFailures })
}

// failMessage is failAlarm for a message to a ledger, whose note is "first".
func (s *scene) failMessage(d driver, id string) entitykey.Ticket {
	s.Helper()
	d.set(handlerFails, label(id, "first"), true)
	ticket := s.newTicket(id, after(0))
	m := entitykey.Message{Ticket: ticket, Failures: manyFailures, RetryAt: 1}
	m.SetOrigin(1, "earlier@host")
	s.putMessage(m, action{Note: "first"})
	s.awaitFailures(ticket, manyFailures+1)
	return ticket
}

func TestCommandExplainsAndEndsStuckWork(t *testing.T) {
	parts.Long(t)
	t.Parallel()
	network := erlclient.Network(cluster.New(t, cluster.Setup{EPMD: true}))
	var nodes []*goDriver
	for i := range members {
		nodes = append(nodes, startMember(t, memberAmongThree(network, cluster.Name(i+1)), new(spawn.Logs)))
	}
	for _, g := range nodes {
		awaitMembers(g)
	}
	for _, name := range []string{"Go", "Erlang"} {
		t.Run(name, func(t *testing.T) {
			var host driver = nodes[1]
			if name == "Erlang" {
				beam.Need(t, beam.Erlang)
				host = startErlang(t, otp25, erlclient.Source, "host", network, cluster.Name(1))
			}
			var scenarios []scenario
			for title, run := range map[string]func(operator){
				"alarm error":   retriedAlarm(alarmFails, "no_database"),
				"alarm crash":   retriedAlarm(alarmCrashes, "crashed"),
				"alarm start":   retriedAlarm(initFails, "failed to start: "),
				"alarm not due": retryFiresNoEarlyAlarm,
				"message":       retriedMessage,
				"rejected":      retriedRejectedMessage,
				"delete":        deleteWithMessages,
				"singleton":     listedSingleton,
			} {
				scenarios = append(scenarios, scenario{title + " " + name, func(s *scene) { run(newOperator(s, network)) }})
			}
			playTogether(t, scene{store: nodes[0].store(), caller: nodes[0], a: host, b: nodes[2]}, scenarios)
		})
	}
}

func retriedAlarm(failure point, cause string) func(operator) {
	return func(o operator) {
		o.begin(options{alarms: true}, o.a)
		id, healthy := o.id(o.a), o.id(o.a)
		o.setAlarm(healthy, after(time.Hour))
		o.a.set(failure, id, true)
		o.failAlarm(id)
		o.entity(0, "--reindex")
		o.awaitIndex(entitykey.Complete)
		o.requireFailure(o.onlyRow(0, id, "--show"), o.a, cause)
		o.requireFailure(o.onlyRow(0, "--failing"), o.a, cause)

		again := o.onlyRow(1, "--retry")
		require.Equal(o, "failed", again.Result)
		require.Contains(o, again.Error, cause)

		o.a.set(failure, id, false)
		await(o.scene, "the end of the backoff of starts", "{ok,0}", func() string { return o.call(id, "get").result() })
		require.Equal(o, row{ID: id, Type: "alarm", Result: "ok"}, o.onlyRow(0, id, "--retry"))
		o.requireSavedCount(id, 1)
		require.Empty(o, o.rows(0, "--failing"))
		require.Empty(o, o.a.firings(healthy))
	}
}

// The alarm may have been set again since the command has found it failing.
func retryFiresNoEarlyAlarm(o operator) {
	o.begin(options{alarms: true}, o.a)
	id := o.id(o.a)
	retry := func() string {
		return o.send(o.caller, o.request(opPlainCall, o.a.name(), fmt.Sprintf("{retry,<<%q>>}", id))).result()
	}
	for _, change := range []string{"get", "{alarm,cancel}"} {
		o.setAlarmThen(id, after(time.Hour), change).result()
		require.Equal(o, "{ok,no_alarm}", retry())
	}
	require.Empty(o, o.a.firings(id))
}

func retriedMessage(o operator) {
	o.begin(ledgers, o.a)
	id := o.id(o.a)
	first := o.failMessage(o.a, id)
	follower, timer := first, o.newTicket(id, after(time.Hour))
	follower.Count++
	o.putMessage(entitykey.Message{Ticket: follower}, action{Note: "second"})
	o.putMessage(entitykey.Message{Ticket: timer, IsTimer: true}, action{Note: "timer"})
	failing := o.onlyRow(0, id, "--failing")
	o.requireFailure(failing, o.a, "no_database")
	require.Equal(o, first.String(), failing.Ticket)

	again := o.onlyRow(1, "--retry")
	require.Equal(o, "failed", again.Result)
	require.Contains(o, again.Error, "no_database")
	o.requireNotes(id, "")

	o.a.set(handlerFails, label(id, "first"), false)
	require.Equal(o, "ok", o.onlyRow(0, "--retry").Result)
	o.awaitMessages(timer)
	o.requireNotes(id, "first second")
}

// The receiver rejects the message again after the first retry. Then it gets another request.
func retriedRejectedMessage(o operator) {
	o.begin(ledgers, o.a)
	id := o.id(o.a)
	m := entitykey.Message{Ticket: o.newTicket(id, after(0))}
	o.putMessage(m, action{Note: "first", Rejects: true})
	o.awaitMessages()
	rejected := o.onlyRow(0, id, "--failing")
	require.Equal(o, row{ID: id, Type: "rejected", Ticket: m.String(), Error: "declined", Failures: 1,
		FailedOn: o.a.name(), FailedAt: rejected.FailedAt}, rejected)
	require.Empty(o, o.rows(0, "--retry"))

	again := o.onlyRow(1, "--rejected", "--retry")
	require.Equal(o, []string{"rejected", "declined"}, []string{again.Result, again.Error})
	require.Equal(o, 2, o.runs(o.a, id, "first"))

	var err error
	m.Request, err = term.ParseStrictRaw(o.text(action{Note: "second"}))
	require.NoError(o, err)
	require.NoError(o, o.store.Txn().Set(m.RejectedKey(), m.Value()).Commit(apptest.Context(o)))
	require.Equal(o, "ok", o.onlyRow(0, id, "--rejected", "--retry").Result)
	o.requireNotes(id, "second")
	require.Empty(o, o.rows(0, "--failing"))
}

// Each message posts the next one at once, so no command could drop them one by one.
func deleteWithMessages(o operator) {
	o.begin(ledgers, o.a)
	id, other, sender := o.id(o.a), o.id(o.a), o.id(o.a)
	o.post(other, o.to(other, "timer").at(after(time.Hour)))
	o.post(sender, o.to(other, "foreign").at(after(time.Hour)))
	kept := o.tickets(sender)
	out, errs := o.entity(0, other, "--delete", "-o", "term")
	require.Equal(o, "ok\n", out)
	require.Contains(o, errs, "--drop-messages")

	tick := o.to(id, "tick")
	tick.Repeats = true
	o.post(id, o.to(id, "timer").at(after(time.Hour)), tick)
	o.awaitPasses(o.a, held, label(id, "tick"), 3)
	require.NotZero(o, o.onlyRow(0, id, "--delete", "--drop-messages").DroppedMessages)
	o.awaitMessagePoll(o.a, after(0))
	o.awaitMessages(kept...)
	o.requireNoRecord(id)

	require.Equal(o, 1, o.onlyRow(0, other, "--delete", "--drop-messages").DroppedMessages)
	o.awaitMessages()
}

func listedSingleton(o operator) {
	o.elect(o.a, o.b)
	require.Equal(o, o.a.name(), o.onlyRow(0, "--singletons").Node)
	table, _ := o.entity(3)
	require.Regexp(o, o.kind+`'? +singleton +`+o.a.name(), table)
	require.Empty(o, o.rows(3), "scripts take each line for a host")
}
