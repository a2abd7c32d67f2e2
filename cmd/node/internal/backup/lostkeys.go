package backup

import (
	"fmt"
	"maps"
	"slices"

	"github.com/paxoskv/paxoskv/term"
)

// lostKeys has the node's error message for each key of a bucket whose value is lost, by the
// encoded key. A backup omits those keys, and is otherwise complete.
type lostKeys map[string]string

func (l lostKeys) add(key any, text string) { l[encodedKey(key)] = text }

func (l lostKeys) remove(key any) {
	if len(l) > 0 {
		delete(l, encodedKey(key))
	}
}

func encodedKey(key any) string {
	canonical, _ := term.Key(key) // it is a stored key
	return string(canonical)
}

// reportLost names the lost keys of the current bucket, and forgets them.
func (b *clusterBackup) reportLost() {
	for _, key := range slices.Sorted(maps.Keys(b.lost)) {
		b.notify("not saved: " + b.lost[key])
	}
	b.omitted += len(b.lost)
	clear(b.lost)
}

// describeOmitted returns the consequence of the lost keys for the backup, or "" if there are none.
func (b *clusterBackup) describeOmitted() string {
	if b.omitted == 0 {
		return ""
	}
	return fmt.Sprintf("it lacks the damaged keys above (%d); it has the other keys (%d), and can be restored; "+
		"keep the earlier backups, which may have the missing values", b.omitted, b.result.Keys)
}
