//go:build linux

package damaged

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/base/status"
	"github.com/paxoskv/paxoskv/tests/support/cluster"
	"github.com/paxoskv/paxoskv/tests/support/expect"
	"github.com/paxoskv/paxoskv/tests/support/release"
)

// Release 0.6 cannot reply to a request for a value, so a round has to fetch it.
func TestMemberIsRepairedThroughRelease(t *testing.T) {
	release.EachOf(t, []release.Version{release.V06}, func(t *testing.T, r release.Release) {
		c := newCluster(t, 1, cluster.Setup{Size: 3})
		c.programs[2], c.programs[3] = r.Program, r.Program
		c.startMembers()
		c.createKeys()
		seats := c.awaitMembers()
		c.damageValues(1, c.longKeys()...)
		c.kill(3) // each quorum now has the damaged member
		c.requireReads(2)
		c.requireListing(2)
		c.start(3)
		c.awaitMembers()
		c.scrub()

		c.damageValues(1, c.longKeys()...)
		c.scrub()
		require.Equal(t, seats, c.awaitMembers())

		c.kill(1)
		c.removeSegmentOf(1, c.of(permanent)[0])
		c.start(1)
		require.NotEqual(t, seats[0], c.awaitMembers()[0])
		c.scrub()
		c.requireDurableRepair(1)
	})
}

// The member of release 0.6 is down while a key is written, and then both copies are damaged.
func TestLostKeyIsNeverAbsentForRelease(t *testing.T) {
	release.EachOf(t, []release.Version{release.V06}, func(t *testing.T, r release.Release) {
		c := newCluster(t, 1, cluster.Setup{Size: 3})
		c.programs[3] = r.Program
		c.startMembers()
		c.createKeys()
		c.kill(3)
		key := c.create(putLine, long)
		c.changeKeys()
		c.lose(key)
		c.requireReads(3)

		// The release has no error for a lost value, so its requests time out.
		requireFailure := func(line, body string) func() {
			return func() {
				got, err := c.nodes[3].web.Send(expect.Timeout, line, body, http.StatusNotFound)
				if err == nil {
					t.Errorf("%s through the release returns %.200q", line, got)
				}
			}
		}
		expect.Together(requireFailure("GET /v1/kv/"+key, ""), requireFailure("GET /v1/kv?timeout=1s&prefix="+key, ""),
			requireFailure("PUT /v1/kv/"+key+"?timeout=1s&permanent", "another value"))
		c.requireLost(1, key)

		c.write(putLine, key, long.bytes)
		c.scrub()
		c.requireKeys()
	})
}

// A spare of release 0.6 may have the value in its read cache, and would return it forever.
func TestLostPermanentKeyIsNotDeletedWhileReleaseIsConnected(t *testing.T) {
	release.EachOf(t, []release.Version{release.V06}, func(t *testing.T, r release.Release) {
		c := startWithKeys(t, 1, 3)
		lostPermanent, lostMutable := c.of(permanent)[0], c.of(long)[0]
		c.lose(lostPermanent, lostMutable)
		c.programs[4] = r.Program
		c.start(4)
		expect.Eventually(t, "node 1 knows the spare", func() (bool, any) {
			peers := c.report(1).Peers
			return slices.ContainsFunc(peers, func(p status.Peer) bool { return p.Node == c.Name(4) && p.Connected && p.Store }), peers
		})

		// An error may first name a restarted member that has yet to report its capabilities.
		expect.Eventually(t, "the error names the spare", func() (bool, any) {
			got := c.send(1, "DELETE /v1/kv/"+lostPermanent+"?timeout=50s", "", http.StatusUnprocessableEntity)
			require.True(t, hasReason(got, "damaged"), "the delete returns %q", got)
			return strings.Contains(got, "the node "+c.Name(4)), got
		})
		c.delete(lostMutable)

		c.kill(4)
		expect.Eventually(t, "the delete succeeds", func() (bool, any) {
			got, err := c.nodes[1].web.Send(expect.Timeout, "DELETE /v1/kv/"+lostPermanent, "")
			return err == nil, got
		})
	})
}
