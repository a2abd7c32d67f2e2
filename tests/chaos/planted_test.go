//go:build linux

package chaos

import (
	"testing"

	"github.com/paxoskv/paxoskv/tests/chaos/internal/mutant"
	"github.com/paxoskv/paxoskv/tests/support/alarms"
	"github.com/paxoskv/paxoskv/tests/support/overlay"
	"github.com/paxoskv/paxoskv/tests/support/parts"
	"github.com/paxoskv/paxoskv/tests/support/transfers"
)

// Every mutant is detected within a limited number of seeds. The same run without it finds nothing.
func TestChaosDetectsMutants(t *testing.T) {
	parts.Need(t, parts.Network)
	suite.Detect(t)
}

func TestBuildMutants(t *testing.T) { suite.Compile(t) }

var suite = mutant.Suite{
	Mutants: mutants,
	// Entities are off unless a mutant needs them, because they could report a fault of the store
	// before its own check does.
	Args:       []string{"-test.run=^TestClusterIsCorrectUnderFaults$", "-time=20s", "-entities=false"},
	HasControl: true,
}

// mutants are the faults of the nodes that a run has to detect, by name. Those that the simulator
// detects are only in tests/mutants.
var mutants = map[string]mutant.Mutant{
	"an acceptor that forgets at restart": {
		[]overlay.Edit{{File: "internal/node/driver/disk.go", Old: "uint64(time.Now().UnixMilli())<<16 | uint64(rand.Uint32N(1<<16))", New: "1 | uint64(time.Now().UnixMilli()*0)"}},
		[]string{"-faults=kill kill kill oneway slow"}, "not linearizable|one put took effect twice"},
	"the end of a process that nobody notices": {
		[]overlay.Edit{{File: "actors/monitor/processes.go", Old: "		s.store.Driver.Gone(gs...)\n"}},
		[]string{"-faults=slow"}, "a key outlives what it is tied to"},
	"an fsync left out": {
		[]overlay.Edit{{File: "internal/node/disk/seglog/tail.go", Old: "		return g.file.Sync()\n", New: "		return nil\n"}},
		powerCuts, "not linearizable|one put took effect twice|damaged"},
	"a segment whose name is not synced": {
		[]overlay.Edit{{File: "internal/node/disk/seglog/tail.go", Old: "l.options.FS.SyncDir(l.dir())", New: "nil"}},
		powerCuts, "damaged"},
	"a cleaner that drops kills": {
		[]overlay.Edit{{File: "internal/node/disk/seglog/kills.go", Old: "return record.segment() != in.number && ", New: "return false && "}},
		powerCuts, "damaged"},
	"a conversion that does not sync its plan": {
		[]overlay.Edit{{File: "internal/node/disk/files.go", Old: "	if err := errors.Join(writeAndSync(f, content, 0), f.Close());", New: `	_, err = f.WriteAt(content, 0)
	if err := errors.Join(err, f.Close());`}},
		[]string{"-test.run=^TestConversionSurvivesPowerCuts$"}, "damaged"},
	"a value whose checksum is not verified": {
		[]overlay.Edit{{File: "internal/node/disk/seglog/entry.go", Old: "	return e.valueBytes == 0 ||\n", New: "	return true ||\n"}},
		damageRun, wrongValue},
	"a repair that is not written": {
		[]overlay.Edit{{File: "internal/paxos/acceptor/damage.go", Old: "	out.Writes = append(out.Writes, w)\n"}},
		damageRun, "scrub (leaves|finds) damage|" + damagedCall},
	"answers before the record is on the disk": {
		[]overlay.Edit{{File: "internal/node/disk/append.go", Old: "	b, err := s.batchOf(ws)\n", New: `	late = append(late, ws...)
	if len(late) < 40 {
		return nil
	}
	ws, late = late, nil
	b, err := s.batchOf(ws)
`}, {File: "internal/node/disk/append.go", Old: "// Append makes", New: "var late []paxos.Write\n\n// Append makes"}},
		powerCuts, "not linearizable|one put took effect twice"},
	"an empty that ignores its generation": {
		[]overlay.Edit{{File: "actors/proposer/proposer.go", Old: "	if generation.IsZero() {\n", New: "	if true {\n"}},
		[]string{"-faults=pause"}, lostEntry},
	"a put that ignores its ballot window": {
		[]overlay.Edit{{File: "internal/store/bucket/put.go", Old: ", Window: q.Window, Earlier: q.Earlier"}},
		[]string{"-faults=pause"}, lateAttempt},
	"a retried swap that ignores its earlier attempts": {
		[]overlay.Edit{{File: "internal/store/bucket/swap.go", Old: ", Earlier: q.Earlier,", New: ","}},
		[]string{"-faults=oneway"}, deniedWrite},
	"an update that is repeated after an indeterminate swap": {
		[]overlay.Edit{{File: "internal/store/bucket/update.go", Old: "		a, err := b.replace(ctx, cur, next)\n", New: `		attempt, cancel := context.WithTimeout(ctx, maxPermitTime/2) // 100 ms
		a, err := b.replace(attempt, cur, next)
		if cancel(); errors.Is(err, status.ErrIndeterminate) && ctx.Err() == nil {
			cur, current = nil, false
			continue
		}
`}},
		[]string{"-faults=slow"}, repeatedWrite + "|" + deniedWrite},
	"a renewal that is only acknowledged": {
		[]overlay.Edit{{File: "internal/store/bucket/extend.go", Old: "if deadline.Deadline <= paxos.Deadline(cur.Ties) {", New: "if true {"}},
		[]string{"-faults=slow"}, earlyErasure},
	"a holder that forgets its deadline at a renewal": {
		[]overlay.Edit{{File: "internal/paxos/confirm/groups.go", Old: "o.deadline = earliestDeadline(e.Ties)\n", New: "o.deadline = 0\n"}},
		[]string{"-test.run=^TestRenewedHoldersAreNotifiedInPartition$"}, lateNotice},
	"a lock that two hold": {
		[]overlay.Edit{{File: "internal/store/coord/claim.go", Old: "own = a.Created || ", New: "own = true || "}},
		[]string{"-faults=slow"}, "two held a lock at once|no higher token"},
	"a lock that ends too soon": {
		[]overlay.Edit{{File: "internal/store/coord/claim.go", Old: "	if !c.isOnCallersNode() {", New: "	q.Ties = slices.Clone(q.Ties)\n	q.Until(time.Now().Add(10 * time.Millisecond))\n	if !c.isOnCallersNode() {"}},
		[]string{"-faults=clock"}, "a lock was lost though nothing was wrong"},
	"a session that takes every lock for its own": {
		[]overlay.Edit{{File: "internal/store/coord/sessionlock.go", Old: "{ return k.session.holds(e) }", New: "{ return true }"}},
		[]string{"-faults=slow"}, "two held a lock at once|no higher token, in HTTP"},
	"a session's renewal that is only acknowledged": {
		[]overlay.Edit{{File: "internal/store/coord/session.go", Old: "s.since, bucket.After(s.TTL))", New: "s.since, bucket.After(time.Millisecond))"}},
		[]string{"-faults=slow"}, earlySessionEnd + "|before a value below could be erased"},
	"a key that is not tied to its session": {
		[]overlay.Edit{{File: "internal/serve/web/textwrite.go", Old: "	q.Tie(session.Tie())\n"}},
		[]string{"-faults=slow"}, "a key outlives what it is tied to"},
	"a queue that skips some waiters": {
		[]overlay.Edit{{File: "internal/paxos/lockqueue/coordinator.go", Old: "!n.late && (", New: "!n.late && n.timestamp%2 == 0 && ("}},
		[]string{"-faults=slow"}, "a waiter is not served"},
	"a survey that trusts one member": {
		[]overlay.Edit{{File: "internal/paxos/proposer/findings.go", Old: "case agreeing < quorum:", New: "case agreeing == 0 || e == nil:"}},
		// The audit of a backup could find it before the listings do.
		[]string{"-faults=isolate isolate oneway lossy", "-size=5", "-no-ledgers"}, notLinearizable + "|" + deniedWrite},
	"a transaction without validation": {
		[]overlay.Edit{{File: "internal/store/txn/commit.go", Old: "		return a.validate(ctx, k)\n", New: "		return nil\n"}},
		[]string{"-faults=slow"}, notSerializable + "|" + unevenSum},
	"an entity's request that is resent after an indeterminate result": {
		[]overlay.Edit{{File: "internal/entities/hosting/outcome.go", Old: "o.verdict == moved || ", New: "o.verdict == moved || o.verdict == indeterminate || "}},
		[]string{"-entities", "-faults=slow"}, repeatedIncrement + "|" + refusedIncrement},
	"an entity's save that is not fenced": {
		[]overlay.Edit{{File: "internal/entities/hosting/fenced/record.go", Old: "	if uncertain && errors.Is(err, status.ErrChanged) {\n", New: `	for errors.Is(err, status.ErrChanged) {
		a, uncertain, err = r.swap(a.Rev, next.Value(r.records.mandate.Owner.Term()))
	}
	if uncertain && errors.Is(err, status.ErrChanged) {
`}},
		[]string{"-entities", "-faults=pause", "-time=60s", "-every=2s"}, lostIncrement + "|" + staleToken},
	"a batched call that replies before the save": {
		[]overlay.Edit{{File: "internal/entities/hosting/groupcommit.go", Old: "t.join(r, state) {\n", New: "t.join(r, state) && state == nil {\n"}},
		[]string{"-entities", "-faults=slow"}, "a reply has preceded its save"},
	"a reply without a save that is not confirmed": {
		[]overlay.Edit{{File: "internal/entities/hosting/fenced/confirm.go", Old: "return e != nil && e.after > t", New: "return e != nil"}},
		[]string{"-entities", "-faults=slow", "-time=8s"}, staleRead},
	"an alarm without a hint": {
		[]overlay.Edit{{File: "internal/entities/hosting/fenced/hints.go", Old: "rs.put(hint.Key(rs.mandate.Kind), failure.HintValue())", New: "bucket.Answer{}, nil"}},
		[]string{"-entities", "-faults=slow", "-time=8s"}, alarms.Lost},
	"an alarm that fires by the local clock": {
		[]overlay.Edit{{File: "internal/entities/hosting/alarm.go", Old: "now, _ := h.store.Driver.Clocks.QuorumTime()", New: "now := time.Now()"},
			{File: "internal/entities/hosting/alarm.go", Old: "reached, _, err := h.store.Driver.Clocks.Bounds(in.ctx)", New: "reached, err := time.Now(), in.ctx.Err()"}},
		[]string{"-entities", "-faults=clock", "-every=2s"}, alarms.Early},
	"a cancellation that keeps the alarm": {
		[]overlay.Edit{{File: "internal/entities/hosting/alarm.go", Old: "return fenced.CancelAlarm, nil", New: "return fenced.KeepAlarm, nil"}},
		[]string{"-entities", "-faults=slow", "-time=8s"}, alarms.Canceled},
	// The creation of the receipt still fails, so the repeated call has no second effect.
	"a keyed call without a read of its receipt": {
		[]overlay.Edit{{File: "internal/entities/hosting/verify.go", Old: "	if reply != nil {\n", New: "	if false {\n"}},
		transferRun, failedKeyedCall + "|" + transfers.Undocumented},
	"a keyed call that saves no receipt": {
		[]overlay.Edit{{File: "internal/entities/hosting/save.go", Old: "		w.AddReceipt(entitykey.ReceiptKey(s.Kind, s.ID, s.CallKey), s.Reply, s.ExpiresAt)\n"}},
		transferRun, transfers.RepeatedCall},
	"a keyed call that is not repeated after a crash": {
		[]overlay.Edit{{File: "internal/entities/hosting/keyed.go", Old: "r.count <= maxRepeats &&", New: "false &&"}},
		[]string{"-entities", "-faults=kill", "-disk", "-every=6s", "-time=60s"}, failedKeyedCall},
	"a message that is not deleted with the save": {
		[]overlay.Edit{{File: "internal/entities/hosting/fenced/writes.go", Old: "	w.Cancel(t, valueBytes)\n"}},
		transferRun, transfers.WrongSum},
	"a message that does not wait for its predecessor": {
		[]overlay.Edit{{File: "internal/entities/hosting/messages/store.go", Old: "ended != AllEnded && !yield(followed)", New: "false && !yield(followed)"}},
		transferRun, transfers.BrokenAfter},
	"a timer that does not wait for its time": {
		[]overlay.Edit{{File: "internal/entities/hosting/messages/store.go", Old: "	if m.IsTimer {\n", New: "	if false {\n"}},
		transferRun, transfers.EarlyTimer},
	"a cancellation that keeps the timer": {
		[]overlay.Edit{{File: "internal/entities/hosting/save.go", Old: "			w.Cancel(t, 0)\n"}},
		transferRun, transfers.CanceledTimer},
}

// transferRun has no ledgers, whose check would report endless commits first.
var transferRun = []string{"-entities", "-no-ledgers", "-faults=slow", "-every=2s", "-time=8s"}

var damageRun = []string{"-damage", "-faults=slow", "-time=4s"}

var powerCuts = []string{"-disk", "-faults=crash crash crash outage oneway"}
