package codec

import (
	"fmt"
	"runtime"
	"testing"
	"unsafe"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

var (
	ann = paxos.NodeID{Name: "ann@127.0.0.1", Incarnation: 3}
	ben = paxos.NodeID{Name: "ben@127.0.0.1", Incarnation: 4}
)

func frameOf(t *testing.T, bodies ...paxos.Body) []byte {
	var envs []paxos.Envelope
	for _, b := range bodies {
		envs = append(envs, paxos.Envelope{From: ann, To: ben, Body: b})
	}
	frame, err := AppendFrame(nil, ann, ben, envs)
	require.NoError(t, err)
	return frame
}

// TestDecodedValuesDoNotAliasFrame overwrites the frame after it has been read.
func TestDecodedValuesDoNotAliasFrame(t *testing.T) {
	sent := paxos.Accept{
		Key:    "the key",
		Ballot: paxos.Ballot{Counter: 1, Proposer: ann},
		Entry: &paxos.Entry{Value: "the value", Ties: []paxos.Tie{
			{Kind: paxos.TiePID, Subject: "the pid", Node: "cid@127.0.0.1"}}},
	}
	frame := frameOf(t, sent)
	var d Decoder
	from, to, envs, err := d.Decode(frame)
	require.NoError(t, err)
	for i := range frame {
		frame[i] = 0xff
	}
	require.Equal(t, ann, from)
	require.Equal(t, ben, to)
	require.Equal(t, sent, envs[0].Body)
	require.Nil(t, d.buf)
}

// TestBodiesOutliveTheNextFrame checks that only the slice of envelopes is reused.
func TestBodiesOutliveTheNextFrame(t *testing.T) {
	var d Decoder
	_, _, envs, err := d.Decode(frameOf(t, paxos.Query{Key: "one", Round: 1}))
	require.NoError(t, err)
	body := envs[0].Body
	_, _, _, err = d.Decode(frameOf(t, paxos.Query{Key: "two", Round: 2}))
	require.NoError(t, err)
	require.Equal(t, paxos.Query{Key: "one", Round: 1}, body)
}

func TestNamesAreSharedBetweenFrames(t *testing.T) {
	var d Decoder
	var at []*byte
	for range 2 {
		from, _, _, err := d.Decode(frameOf(t))
		require.NoError(t, err)
		at = append(at, unsafe.StringData(from.Name))
	}
	require.Same(t, at[0], at[1])
}

// TestInternedNamesAreBounded feeds more names than are kept.
func TestInternedNamesAreBounded(t *testing.T) {
	var d Decoder
	for i := range 3 * maxNames {
		p := paxos.NodeID{Name: fmt.Sprintf("made%d@up", i), Incarnation: 1}
		_, _, envs, err := d.Decode(frameOf(t, paxos.ConfigAccepted{Ballot: paxos.Ballot{Counter: 1, Proposer: p}}))
		require.NoError(t, err)
		require.Equal(t, p, envs[0].Body.(paxos.ConfigAccepted).Ballot.Proposer)
		require.LessOrEqual(t, len(d.names), maxNames)
	}
}

// TestHugeFrameIsNotRetained checks that the tables of a huge frame are freed by the next.
func TestHugeFrameIsNotRetained(t *testing.T) {
	var many []paxos.Body
	for i := range 4 * maxPooledTable {
		p := paxos.NodeID{Name: "n", Incarnation: uint64(i)}
		many = append(many, paxos.ConfigAccepted{Ballot: paxos.Ballot{Counter: 1, Proposer: p}})
	}
	var d Decoder
	_, _, envs, err := d.Decode(frameOf(t, many...))
	require.NoError(t, err)
	require.Len(t, envs, len(many))
	_, _, _, err = d.Decode(frameOf(t, paxos.ConfigRequest{}))
	require.NoError(t, err)
	require.LessOrEqual(t, cap(d.envs), maxPooledTable)
	require.LessOrEqual(t, cap(d.ids.all), maxPooledTable)
}

// TestLongFrameIsNotRetained checks that the reused slice keeps no body of an earlier,
// longer frame.
func TestLongFrameIsNotRetained(t *testing.T) {
	var d Decoder
	_, _, _, err := d.Decode(frameOf(t, paxos.Query{Key: "a"}, paxos.Query{Key: "b"}, paxos.Query{Key: "c"}))
	require.NoError(t, err)
	_, _, envs, err := d.Decode(frameOf(t, paxos.ConfigRequest{}))
	require.NoError(t, err)
	for _, env := range envs[:cap(envs)][1:] {
		require.Zero(t, env)
	}
}

// TestEncodedValuesAreNotRetained checks that the pool keeps no identity of a written frame, and
// only small tables.
func TestEncodedValuesAreNotRetained(t *testing.T) {
	for _, n := range []int{1, maxLinearIDs + 1, maxPooledTable, maxPooledTable + 1} {
		var c coder
		for i := range n {
			c.ids.number(&paxos.NodeID{Name: "n", Incarnation: uint64(i)})
		}
		c.reset()
		ids := &c.ids
		require.Empty(t, ids.index)
		require.LessOrEqual(t, cap(ids.all), maxPooledTable)
		for _, id := range ids.all[:cap(ids.all)] {
			require.Zero(t, id)
		}
	}
}

// TestOversizedCountAllocatesNothing checks that memory for a list is allocated only if the
// frame is long enough to hold the list.
func TestOversizedCountAllocatesNothing(t *testing.T) {
	frame := frameOf(t, paxos.Inspect{Key: "k"})
	frame = append(frame[:len(frame)-1], 0xff, 0xff, 0xff, 0xff, 0x7f) // 2^35-1 ties
	var d Decoder
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, _, _, err := d.Decode(frame)
	runtime.ReadMemStats(&after)
	require.ErrorIs(t, err, ErrTruncated)
	require.Less(t, after.TotalAlloc-before.TotalAlloc, uint64(1<<20))
}

// TestSteadyAllocations checks that a busy node allocates only what the messages hold,
// and nothing for frames: the key and the body of each Prepare when it is read.
func TestSteadyAllocations(t *testing.T) {
	var bodies []paxos.Body
	for range 64 {
		bodies = append(bodies, paxos.Prepare{Key: "key", Ballot: paxos.Ballot{Counter: 1, Proposer: ann}})
	}
	frame := frameOf(t, bodies...)
	var d Decoder
	require.LessOrEqual(t, testing.AllocsPerRun(100, func() { _, _, _, _ = d.Decode(frame) }), 128.0)
}

// TestVotesShareMemory checks that the keys of votes and notifications take no memory of their own,
// and stay right while later frames are read.
func TestVotesShareMemory(t *testing.T) {
	var bodies []paxos.Body
	for i := range 64 {
		vote := paxos.Accepted{Key: paxos.Key(fmt.Sprint("key ", i)), Ballot: paxos.Ballot{Counter: 1, Proposer: ann}}
		bodies = append(bodies, []paxos.Body{vote, paxos.Chosen(vote), paxos.Collect(vote)}[i%3])
	}
	frame := frameOf(t, bodies...)
	var d Decoder
	var read []paxos.Body
	for range 20 {
		_, _, envs, err := d.Decode(frame)
		require.NoError(t, err)
		for _, e := range envs {
			read = append(read, e.Body)
		}
	}
	for i, b := range read {
		require.Equal(t, bodies[i%64], b)
	}
	require.LessOrEqual(t, testing.AllocsPerRun(100, func() { _, _, _, _ = d.Decode(frame) }), 66.0)
}
