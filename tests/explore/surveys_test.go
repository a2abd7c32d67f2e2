package explore

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

// everyAnswer returns an answer for each combination of the properties that a reader can observe.
func everyAnswer() (all []paxos.Answer) {
	live := &paxos.Entry{Rev: ballot(1), Value: value(1), Ties: []paxos.Tie{tie(1)}}
	tombstone := &paxos.Entry{Rev: ballot(3), Prev: ballot(1), Tombstone: true}
	votes := []paxos.Vote{{}}
	for _, own := range []bool{true, false} {
		for b := 1; b <= 2; b++ { // each entry is also accepted again at a higher ballot
			votes = append(votes, paxos.Vote{Ballot: ballot(2 + b), Entry: tombstone, Own: own})
			for state := paxos.Holds; state <= paxos.Gone; state++ {
				votes = append(votes, paxos.Vote{Ballot: ballot(b), Entry: live, Own: own, Tie: state})
			}
		}
	}
	provisional := &paxos.ProvisionalVote{Entry: &paxos.Entry{Rev: ballot(5), Value: value(5)}, Need: 2}
	for _, v := range votes {
		a := paxos.Answer{Key: key, Vote: v, Record: true}
		if v.Entry == nil {
			all = append(all, paxos.Answer{Key: key, Floor: ballot(2)})
		}
		all = append(all, a)
		a.Vote.Provisional = provisional
		all = append(all, a)
	}
	return all
}

// A survey decides a key only as a get does that receives the same answers. So it never returns an
// entry that a get would erase, which the searches do not require. If all ties hold, it decides
// whatever the get does without a round.
func TestSurveyDecidesLikeGet(t *testing.T) {
	m, cfg, answers, decided := newModel(&Run{}), initialConfig(3), everyAnswer(), 0
	for _, x := range answers {
		for _, y := range answers {
			got, ok := runSurvey(cfg, &x, &y)
			want, withoutRound := m.runGet(cfg, &x, &y)
			want.Op = 0
			if ok || withoutRound && x.Vote.Tie == paxos.Holds && y.Vote.Tie == paxos.Holds {
				require.Equal(t, want, got, "%+v and %+v", x.Vote, y.Vote)
				decided++
			}
		}
	}
	require.Equal(t, 8, decided)
}

// If the nearest quorum disagrees on several keys, a survey asks all members. It then decides as a
// get does with the answers of one quorum, provided that no member doubts a tie.
func TestSurveyOfAllMembersDecidesLikeGet(t *testing.T) {
	m, cfg, answers, decidedByThird := newModel(&Run{}), initialConfig(3), everyAnswer(), 0
	request := paxos.Request{Kind: paxos.SurveyKeys, Survey: &paxos.Survey{Keys: []paxos.Key{key, key + "2"}}}
	for _, x := range answers {
		for _, y := range answers {
			for _, z := range answers {
				d := newDriver(cfg, request)
				for _, replies := range [][]*paxos.Answer{{&x, &y}, {&x, &y, &z}} {
					q, _, _ := last[paxos.Survey](d)
					for i, a := range replies {
						d.deliver(i, paxos.Surveyed{Round: q.Round, Votes: []paxos.BriefVote{a.Brief(), a.Brief()}})
					}
				}
				got, ok := d.finding()
				if _, early := runSurvey(cfg, &x, &y); early || !ok {
					continue
				}
				decidedByThird++
				votes := fmt.Sprintf("%+v, %+v and %+v", x.Vote, y.Vote, z.Vote)
				require.Equal(t, paxos.Holds, max(x.Vote.Tie, y.Vote.Tie, z.Vote.Tie), votes)
				want, withoutRound := m.runGet(cfg, &x, &z)
				if !withoutRound {
					want, _ = m.runGet(cfg, &y, &z)
				}
				require.Equal(t, want.Kind, got.Kind, votes)
				require.Equal(t, want.Entry, got.Entry, votes)
			}
		}
	}
	require.NotZero(t, decidedByThird)
}
