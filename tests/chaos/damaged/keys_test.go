//go:build linux

package damaged

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/damage"
	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// keyPrefix begins all keys. The next part is their group.
const keyPrefix = "data/"

// A group is a number of keys whose values have one length.
type group struct {
	name         string
	count, bytes int
}

var (
	short     = group{"short", 20, damage.Short}
	long      = group{"long", 30, damage.Long}
	pieced    = group{"pieced", 4, damage.Pieced}
	permanent = group{"permanent", 6, damage.Long}
	locks     = group{"lock", 2, damage.Long}
)

// keys is the expected state of a cluster.
type keys struct {
	values  map[string]string
	deleted []string
	// rival is a session that holds no lock.
	rival string
	// writes makes each key and each value unique.
	writes int
}

// of returns the keys of a group that exist, oldest first.
func (k *keys) of(g group) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(k.values)), func(key string) bool { return !strings.HasPrefix(key, keyPrefix+g.name) })
}

// longKeys returns the keys whose values a node does not keep in memory.
func (k *keys) longKeys() []string {
	return slices.Concat(k.of(long), k.of(pieced), k.of(permanent), k.of(locks))
}

// bytes returns the length of all values.
func (k *keys) bytes() (sum int) {
	for _, value := range k.values {
		sum += len(value)
	}
	return sum
}

// send sends "METHOD TARGET" to a node, and requires a success or an expected status. It repeats a
// request that the node refuses because it is still connecting.
func (c *testCluster) send(number int, line, body string, expected ...int) (text string) {
	c.t.Helper()
	expect.Eventually(c.t, line+" has a result", func() (bool, any) {
		var err error
		text, err = c.nodes[number].web.Send(expect.Timeout, line, body, expected...)
		if hasReason(text, "no_quorum") || hasReason(text, "closed") {
			return false, text
		}
		require.NoError(c.t, err)
		return true, nil
	})
	return text
}

func hasReason(response, reason string) bool {
	return strings.Contains(response, fmt.Sprintf(`"reason":%q`, reason))
}

func (c *testCluster) anyNode() int { return c.running()[c.random.IntN(len(c.running()))] }

// write gives a key a new value, with a request whose target has the key as its %s.
func (c *testCluster) write(line, key string, bytes int) {
	c.t.Helper()
	c.writes++
	value := damage.Value(fmt.Sprint("value", c.writes), bytes)
	c.send(c.anyNode(), fmt.Sprintf(line, key)+"&timeout=50s", value)
	c.values[key] = value
}

const putLine = "PUT /v1/kv/%s?"

func (c *testCluster) create(line string, g group) (key string) {
	c.t.Helper()
	key = fmt.Sprintf("%s%s/%05d", keyPrefix, g.name, c.writes)
	c.write(line, key, g.bytes)
	return key
}

func (c *testCluster) delete(key string) {
	c.t.Helper()
	c.send(c.anyNode(), "DELETE /v1/kv/"+key+"?timeout=50s", "")
	delete(c.values, key)
	c.deleted = append(c.deleted, key)
}

func (c *testCluster) openSession() string {
	var session struct{ ID string }
	require.NoError(c.t, json.Unmarshal([]byte(c.send(c.anyNode(), "POST /v1/sessions?ttl=1h&timeout=50s", "")), &session))
	return session.ID
}

// createKeys creates all groups, and then calls changeKeys.
func (c *testCluster) createKeys() {
	c.values, c.rival = make(map[string]string), c.openSession()
	lines := []string{putLine, putLine, putLine, putLine + "permanent", "POST /v1/locks/%s?session=" + c.openSession()}
	for i, g := range []group{short, long, pieced, permanent, locks} {
		for range g.count {
			c.create(lines[i], g)
		}
	}
	c.changeKeys()
}

// writeKeys deletes, creates and overwrites a short and a long key.
func (c *testCluster) writeKeys() {
	c.t.Helper()
	for _, g := range []group{short, long} {
		c.delete(c.of(g)[0])
		c.create(putLine, g)
		c.write(putLine, c.of(g)[c.random.IntN(g.count/2)], g.bytes)
	}
}

// changeKeys is writeKeys, and returns once the running nodes store the result. Their files must
// have no damaged head.
func (c *testCluster) changeKeys() {
	c.t.Helper()
	c.writeKeys()
	for _, number := range c.running() {
		c.awaitStored(number)
	}
}

// awaitStored waits until the files of a node have all long values. It makes the node read none.
func (c *testCluster) awaitStored(number int) {
	c.t.Helper()
	expect.Eventually(c.t, fmt.Sprintf("node %d stores the values", number), func() (bool, any) {
		l := c.read(number)
		missing := slices.DeleteFunc(c.longKeys(), func(key string) bool { return len(l.Copies(c.values[key])) > 0 })
		return len(missing) == 0, missing
	})
}

// requireKeys checks all keys through each running node.
func (c *testCluster) requireKeys() {
	c.t.Helper()
	for _, number := range c.running() {
		c.requireReads(number)
		c.requireListing(number)
	}
}

// requireReads reads each key that exists or was deleted, and tries to take each lock.
func (c *testCluster) requireReads(number int) {
	c.t.Helper()
	for key, value := range c.values {
		got := c.send(number, "GET /v1/kv/"+key, "")
		require.True(c.t, got == value, "node %d returns a wrong value of %s: %.200q", number, key, got)
	}
	for _, key := range c.deleted {
		got := c.send(number, "GET /v1/kv/"+key, "", http.StatusNotFound)
		require.True(c.t, hasReason(got, "not_found"), "node %d returns the deleted %s: %.200q", number, key, got)
	}
	for _, key := range c.of(locks) {
		got := c.send(number, "POST /v1/locks/"+key+"?timeout=50s&session="+c.rival, "rival", http.StatusLocked)
		require.True(c.t, hasReason(got, "locked"), "node %d gives %s a second holder: %.200q", number, key, got)
	}
}

func (c *testCluster) requireListing(number int) {
	c.t.Helper()
	listed := make(map[string]string)
	for after, isFirst := "", true; isFirst || after != ""; isFirst = false {
		var page struct {
			Keys []struct{ Key, Value string }
			Next string
		}
		require.NoError(c.t, json.Unmarshal([]byte(c.send(number, "GET /v1/kv?timeout=50s&prefix="+keyPrefix+"&after="+after, "")), &page))
		for _, e := range page.Keys {
			listed[e.Key] = e.Value
		}
		after = page.Next
	}
	c.requireValues(listed, fmt.Sprint("the listing of node ", number))
}

func (c *testCluster) requireValues(got map[string]string, source string) {
	c.t.Helper()
	require.Equal(c.t, slices.Sorted(maps.Keys(c.values)), slices.Sorted(maps.Keys(got)), source)
	for key, value := range c.values {
		require.True(c.t, got[key] == value, "%s has a wrong value of %s: %.200q", source, key, got[key])
	}
}

var savedKey = regexp.MustCompile(`"key":"<<\\"(` + keyPrefix + `[^\\]*)\\">>","value":"<<\\"([^\\]*)\\">>"`)

// requireSaved checks the content of a backup.
func (c *testCluster) requireSaved(backup string) {
	c.t.Helper()
	saved := make(map[string]string)
	for _, m := range savedKey.FindAllStringSubmatch(backup, -1) {
		saved[m[1]] = m[2]
	}
	c.requireValues(saved, "the backup")
}

func (c *testCluster) requireBackup() {
	c.t.Helper()
	backup, errs, status := c.run("backup", "--timeout", "50s")
	require.Zero(c.t, status, errs)
	c.requireSaved(backup)
}
