package salvage

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
)

var (
	vacated  = three.Vacate(id("c"))
	refilled = vacated.Replace(id("c").Placeholder(), id("d"))
	retaken  = vacated.Replace(id("c").Placeholder(), id("c"))
	// oneVacated and twoVacated have five seats.
	oneVacated = five.Vacate(id("c"))
	twoVacated = oneVacated.Vacate(id("d"))
	// deleted is what a member has once it has collected the tombstone of old.
	deleted = collected(key, 20)
)

func TestKeyOfAVacatedMember(t *testing.T) {
	put := provisional(key, paxos.Entry{Rev: rev(30), Value: "new"})
	stateCases{
		"alone":                  {[]node{cOld}, "old", ""},
		"with one other":         {[]node{cOld, in(vacated, "a", deleted)}, "", ""},
		"with all others":        {[]node{cOld, in(vacated, "a", deleted), in(vacated, "b", deleted)}, "", ""},
		"aware of its removal":   {[]node{in(vacated, "c", old), in(vacated, "a", deleted)}, "", ""},
		"retaining its records":  {[]node{in(vacated, "c", old).done(1), in(vacated, "a", deleted)}, "", ""},
		"on a standby too":       {[]node{cOld, in(vacated, "standby", old), in(vacated, "a", deleted)}, "", ""},
		"not collected":          {[]node{cOld, in(vacated, "a", collected(key, 5))}, "old", ""},
		"written again":          {[]node{cOld, in(vacated, "a", deleted, live(key, 30, "new"))}, "new", ""},
		"being written again":    {[]node{in(five, "c", old), in(twoVacated, "a", deleted, put)}, "new", maybeUnchosen},
		"lost by the other":      {[]node{cOld, in(vacated, "a", deleted).withLostState()}, "old", maybeOutdated},
		"with lost records":      {[]node{cOld.withLostState(), in(vacated, "a", deleted)}, "old", maybeDeleted},
		"resized since":          {[]node{cOld, in(vacated.Online(vacated.Grow()), "a", deleted)}, "old", maybeDeleted},
		"merged after a resize":  {[]node{cOld, in(vacated.Online(vacated.Grow()), "a", deleted).done(3)}, "", ""},
		"one of the four others": {[]node{in(five, "c", old), in(oneVacated, "a", deleted)}, "old", maybeDeleted},
		"one that has caught up": {[]node{in(five, "c", old), in(oneVacated, "a", deleted).caughtUp(2)}, "", ""},
		"two of the four others": {[]node{in(five, "c", old), in(oneVacated, "a", deleted), in(oneVacated, "b", deleted)}, "", ""},
		"two vacated seats":      {[]node{in(five, "c", old), in(oneVacated, "d", old), in(twoVacated, "a", deleted)}, "", ""},
		"unproven, being written again": {
			[]node{in(five, "c", old), in(oneVacated, "a", deleted, put)}, "old", maybeDeleted,
		},
	}.run(t)
}

// The configuration no longer shows that the seat was vacated.
func TestKeyOfAVacatedMemberWhoseSeatIsFilledAgain(t *testing.T) {
	returned := in(retaken, "c", old)
	stateCases{
		"with its successor":        {[]node{cOld, in(refilled, "d", deleted).done(3)}, "", ""},
		"with another member":       {[]node{cOld, in(refilled, "a", deleted).caughtUp(2)}, "", ""},
		"with one that missed it":   {[]node{cOld, in(refilled, "a", deleted).caughtUp(1)}, "old", maybeDeleted},
		"with one that lost it":     {[]node{cOld, in(refilled, "a", deleted).caughtUp(2).withLostState()}, "old", maybeOutdated},
		"with all members":          {[]node{cOld, in(refilled, "a", deleted), in(refilled, "b", deleted)}, "", ""},
		"before it has its seat":    {[]node{cOld, in(retaken, "a", deleted).caughtUp(2)}, "", ""},
		"merging, with one other":   {[]node{returned, in(retaken, "a", deleted).caughtUp(2)}, "", ""},
		"merging, with a newer key": {[]node{in(retaken, "c", fetched(old)), in(retaken, "a", deleted).caughtUp(3)}, "old", maybeDeleted},
		"merging, with all others":  {[]node{returned, in(retaken, "a", deleted), in(retaken, "b", deleted)}, "", ""},
	}.run(t)
}

func TestReportExplainsAVacatedSeat(t *testing.T) {
	t.Parallel()
	report := func(nodes ...node) string {
		s, err := openNodes(t, nodes...)
		require.NoError(t, err)
		return strings.Join(append(s.Describe(), s.Verdict(0)...), "\n")
	}
	withOther := report(cOld, in(vacated, "a"))
	require.Contains(t, withOther, "in epoch 2: a, b\n")
	require.Contains(t, withOther, "the seat of c was vacated")
	require.Contains(t, withOther, "c, epoch 1, a former member")
	require.Regexp(t, "add the directories of b$", withOther)
	require.Contains(t, report(in(vacated, "c", old)), "c, epoch 2, a former member")
}
