package paxos

import (
	"testing"

	"github.com/stretchr/testify/require"
)

// A node without CapTxn would return an intent as a value.
func TestEveryMessageWithIntentRequiresCapTxn(t *testing.T) {
	intent := &Entry{Value: Value([]byte{IntentTag, 1}), Lineage: &Lineage{}}
	provisional := &ProvisionalVote{Entry: intent}
	merge := func(r KeyRecord) Body {
		return MergeState{States: []SlotState{{}, {Records: []KeyRecord{{Provisional: &ProvisionalVote{Entry: &Entry{}}}, r}}}}
	}
	for _, b := range []Body{
		Prepare{Entry: intent}, Prepare{Entry: intent, Provisional: true}, Accept{Entry: intent},
		Promise{Vote: Vote{Entry: intent}}, Promise{Vote: Vote{Provisional: provisional}},
		Answer{Vote: Vote{Entry: intent}}, Answer{Vote: Vote{Provisional: provisional}},
		merge(KeyRecord{Held: Held{Entry: intent}}), merge(KeyRecord{Provisional: provisional}),
	} {
		require.Equal(t, CapTxn, Requires(b), "%+v", b)
	}
	require.Empty(t, Requires(Accept{Entry: &Entry{Value: "\x83a\x01"}}))
}
