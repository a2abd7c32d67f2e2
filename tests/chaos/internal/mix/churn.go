package mix

import (
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/writes"
)

const (
	// witnesses is the number of keys that a member has when it leaves.
	witnesses = 200
	// churnedEntities get all keyed calls, so the number of entities is constant.
	churnedEntities = 8
)

// PutWitnesses creates keys for ChangeWitnesses.
func (c *Client) PutWitnesses() (keys []string) {
	c.t.Helper()
	var puts []writes.Write
	for range witnesses {
		w := writes.Write{Kind: writes.Set, Key: c.TrackedKey(), Value: c.Text(0)}
		keys, puts = append(keys, w.Key), append(puts, w)
	}
	c.Require("the witnesses are put", puts...)
	return keys
}

// ChangeWitnesses deletes half of the keys and overwrites a quarter. Verify then detects an absent
// member that brings its old entries back.
func (c *Client) ChangeWitnesses(keys []string) {
	c.t.Helper()
	var changes []writes.Write
	for i, key := range keys {
		if i%2 == 0 {
			changes = append(changes, writes.Write{Kind: writes.Delete, Key: key})
		} else if i%4 == 1 {
			changes = append(changes, writes.Write{Kind: writes.Set, Key: key, Value: c.Text(0)})
		}
	}
	c.Require("the witnesses change", changes...)
}

// Churn returns a write of a kind that leaves no live data for long: a key, a lock, a session or a
// message with a new name, or a keyed call with the shortest retention.
func (c *Client) Churn(kind writes.Kind, keyBytes, valueBytes int) writes.Write {
	w := writes.Write{Kind: kind, Key: c.TransientKey(keyBytes), Value: c.Text(valueBytes), Lifetime: time.Hour}
	switch kind {
	case writes.PutExpiring:
		w.Lifetime = time.Second
	case writes.SaveOnce:
		w.Key, w.Lifetime = fmt.Sprint("churned ", c.Random.IntN(churnedEntities)), time.Millisecond
	}
	return w
}
