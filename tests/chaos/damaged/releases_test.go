//go:build linux

package damaged

import (
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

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
