package codec_test

import (
	"fmt"
	"math/rand"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/codec"
	"github.com/paxoskv/paxoskv/internal/paxos"
)

// storedForm writes and reads a kind of value.
type storedForm struct {
	zero  any
	write func(any) ([]byte, error)
	read  func([]byte) (any, error)
}

type slotBallots struct{ Floor, Collected paxos.Ballot }

var storedForms = []storedForm{
	{paxos.Ballot{},
		func(v any) ([]byte, error) { return codec.AppendBallot(nil, v.(paxos.Ballot)) },
		func(b []byte) (any, error) { return codec.ReadBallot(b) }},
	{paxos.Held{},
		func(v any) ([]byte, error) { return codec.AppendHeld(nil, v.(paxos.Held)) },
		func(b []byte) (any, error) { return codec.ReadHeld(b) }},
	{slotBallots{},
		func(v any) ([]byte, error) {
			return codec.AppendSlot(nil, v.(slotBallots).Floor, v.(slotBallots).Collected)
		},
		func(b []byte) (any, error) {
			floor, collected, err := codec.ReadSlot(b)
			return slotBallots{floor, collected}, err
		}},
	{paxos.MemberState{},
		func(v any) ([]byte, error) { s := v.(paxos.MemberState); return codec.AppendMember(nil, &s) },
		func(b []byte) (any, error) { return codec.ReadMember(b) }},
}

// Values on disk are read back unchanged, and a value that is cut anywhere is refused.
func TestStoredValuesRoundTrip(t *testing.T) {
	r := rand.New(rand.NewSource(1))
	for _, f := range storedForms {
		for i, s := range append([]source{&distinct{}, highest{}, lowest{}}, manyRandom(r, 300)...) {
			v := reflect.New(reflect.TypeOf(f.zero)).Elem()
			fill(t, s, v, v.Type().Name())
			b, err := f.write(v.Interface())
			require.NoError(t, err)
			got, err := f.read(b)
			require.NoError(t, err)
			require.Equal(t, v.Interface(), got)
			if i == 1 {
				continue // too long to be cut everywhere
			}
			for n := range b {
				_, err := f.read(b[:n])
				require.True(t, named(err), "%d of %d bytes: %v", n, len(b), err)
			}
			_, err = f.read(append(b, 0))
			require.ErrorIs(t, err, codec.ErrMalformed)
		}
	}
}

func manyRandom(r *rand.Rand, n int) (s []source) {
	for range n {
		s = append(s, random{r})
	}
	return s
}

// TestStoredFormsArePinned fails if a change needs a new format of the files on disk.
func TestStoredFormsArePinned(t *testing.T) {
	var text strings.Builder
	for _, f := range storedForms {
		v := reflect.New(reflect.TypeOf(f.zero)).Elem()
		fill(t, &distinct{}, v, v.Type().Name())
		b, err := f.write(v.Interface())
		require.NoError(t, err)
		fmt.Fprintf(&text, "%s %x\n", v.Type().Name(), b)
		if s, isMember := v.Interface().(paxos.MemberState); isMember {
			s.CaughtUp = 0
			b, err = f.write(s)
			require.NoError(t, err)
			fmt.Fprintf(&text, "MemberState before format 7 %x\n", b)
		}
	}
	requireGolden(t, "stored.golden", text.String())
}

// The member of an older release reserved nothing, and its form is still that of one that does not.
func TestStoredMemberWithoutReserved(t *testing.T) {
	old := "\x01" + "\x07\x02\x03" + "\x00\x00\x00\x00\x00" + "\x02" + strings.Repeat("\x00", 12)
	s, err := codec.ReadMember([]byte(old))
	require.NoError(t, err)
	require.Equal(t, paxos.MemberState{Config: &paxos.Config{Cluster: 7, Epoch: 2, Size: 3}, Done: 2}, s)
	b, err := codec.AppendMember(nil, &s)
	require.NoError(t, err)
	require.Equal(t, old, string(b))
}

// An entry of an older release does not say what it came after. It counts as after
// everything, so that a retried put concludes nothing from it.
func TestStoredEntryWithoutAfter(t *testing.T) {
	a := paxos.Ballot{Counter: 1, Proposer: paxos.NodeID{Name: "a", Incarnation: 1}}
	old := "\x01\x01\x01a\x01" + "\x01" + "\x01\x01" + "\x00\x00" + "\x00" + "\x01v" + "\x00" + "\x01\x01"
	held, err := codec.ReadHeld([]byte(old))
	require.NoError(t, err)
	require.Equal(t, paxos.Held{Ballot: a, Epoch: 1, Own: true,
		Entry: &paxos.Entry{Rev: a, After: paxos.Unknown, Value: "v"}}, held)
}
