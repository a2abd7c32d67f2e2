package page

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/internal/serve/doctor"
	"github.com/paxoskv/paxoskv/internal/store/bucket/buckettest"
)

// The timeout runs from the request, however long ago the peer connected or the page was last open.
func TestPeerIsMuteOnlyAfterReplyTimeout(t *testing.T) {
	now := time.Now()
	s := &peerState{connected: true, since: now.Add(-time.Hour)}
	l := poller{store: buckettest.Start(t, driver.Options{}).Store, peers: map[string]*peerState{"b@h": s}}
	known := func() map[string]doctor.Reach {
		all := map[string]doctor.Reach{}
		for _, n := range l.facts(*reportOf("a@h", "b@h"), now).Nodes {
			all[n.Name] = n.Reach
		}
		return all
	}
	alone := map[string]doctor.Reach{"a@h": doctor.Answers}
	for _, moment := range []string{"the first look", "a look after an hour"} {
		s.markSent(now, l.interval())
		require.False(t, l.settled(now), moment)
		require.Equal(t, alone, known(), moment)

		asked := now
		for range 4 { // and again, without an answer
			now = now.Add(pollInterval)
			require.True(t, l.settled(now), moment)
			s.markSent(now, l.interval())
		}
		require.Equal(t, map[string]doctor.Reach{"a@h": doctor.Answers, "b@h": doctor.Mute}, known(), moment)
		require.Equal(t, asked, l.unreachableSince("b@h"), moment)

		now = now.Add(time.Millisecond)
		s.repliedAt, s.reply = now, doctor.Node{Name: "b@h", Reach: doctor.Answers}
		require.Equal(t, map[string]doctor.Reach{"a@h": doctor.Answers, "b@h": doctor.Answers}, known(), moment)
		now = now.Add(time.Hour)
	}
}

// A stopped spare is not a fault. A member stays on the page, as does a spare that another node is
// connected to.
func TestStoppedSpareLeavesThePage(t *testing.T) {
	now := time.Now()
	l := poller{store: buckettest.Start(t, driver.Options{}).Store, peers: make(map[string]*peerState)}
	l.updateConnections(*reportOf("a@h", "b@h", "c@h", "d@h", "e@h"), now)
	self := *reportOf("a@h", "b@h")
	l.updateConnections(self, now)
	known := func(after time.Duration) (names []string) {
		b := l.peers["b@h"]
		b.repliedAt, b.reply = now.Add(after), doctor.Node{Name: "b@h", Report: reportOf("b@h", "a@h", "e@h")}
		for _, n := range l.facts(self, now.Add(after)).Nodes {
			names = append(names, n.Name)
		}
		return names
	}
	require.Equal(t, []string{"a@h", "b@h", "c@h", "d@h", "e@h"}, known(stoppedSpareRetention/2))
	require.Equal(t, []string{"a@h", "b@h", "c@h", "e@h"}, known(2*stoppedSpareRetention))
}
