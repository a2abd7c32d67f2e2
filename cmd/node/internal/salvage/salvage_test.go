package salvage

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

func TestOpenRejectsUnfitDirectories(t *testing.T) {
	t.Parallel()
	for want, nodes := range map[error][]node{
		errClusters: {in(three, "a"), in(paxos.NewConfig(8, 3, three.Members()), "b")},
		errSameNode: {in(three, "a"), in(replaced, "a")},
		errNoData:   {{name: "uninitialized"}, in(three, "spare")},
	} {
		_, err := openNodes(t, nodes...)
		require.ErrorIs(t, err, want)
	}
}

func TestCompletenessNeedsProof(t *testing.T) {
	t.Parallel()
	online := four.Online(four.Grow())
	voted := in(three, "b")
	voted.state.Next.Accept(paxos.ConfigVote{Ballot: rev(1), Config: &replaced})
	for name, c := range map[string]struct {
		nodes []node
		// gap is a part of the cause, or empty.
		gap string
	}{
		"one of three":            {[]node{in(three, "a"), in(three, "standby")}, "1 of the 3"},
		"two of three":            {[]node{in(three, "a"), in(three, "b")}, ""},
		"one of two filled seats": {[]node{in(paxos.NewConfig(7, 3, three.Members()[:2]), "a")}, ""},
		"two of four":             {[]node{in(four, "a").done(2), in(four, "d")}, ""},
		"unmerged resize":         {[]node{in(four, "a"), in(four, "d")}, "merge of epoch 2"},
		"sources of a resize":     {[]node{in(four, "a"), in(three, "b")}, ""},
		"online resize":           {[]node{in(online, "a").done(2), in(online, "b").done(2)}, ""},
		"unmerged successor":      {[]node{in(replaced, "a"), in(replaced, "d")}, "1 of the 3"},
		"merged successor":        {[]node{in(three, "a"), in(replaced, "d").done(2)}, ""},
		"replaced member":         {[]node{in(three, "c"), in(replaced, "a")}, "1 of the 3"},
		"earlier seat":            {[]node{in(three, "c"), in(replaced.Replace(id("d"), id("c")), "a")}, "1 of the 3"},
		"vote for a later epoch":  {[]node{in(three, "a"), voted}, "deciding epoch 2"},
		"vote for a known epoch":  {[]node{in(replaced, "a"), voted}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s, err := openNodes(t, c.nodes...)
			require.NoError(t, err)
			require.Equal(t, c.gap == "", s.isComplete)
			require.Contains(t, s.Verdict(0)[0], c.gap)
		})
	}
}
