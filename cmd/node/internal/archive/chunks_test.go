package archive

import (
	"fmt"
	"runtime"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/term"
)

// readLarge is readLines for a backup whose values have already exceeded the memory of the spool.
func readLarge(t *testing.T, lines ...string) *Archive {
	a := &Archive{}
	t.Cleanup(a.Close)
	_, err := a.spool.add(make([]byte, maxSpoolMemory+1))
	require.NoError(t, err)
	require.NoError(t, a.read(strings.NewReader(fmt.Sprintf("%s\n{\"keys\":%d}\n", strings.Join(lines, "\n"), len(lines)))))
	require.NoError(t, a.Parts[0].link())
	require.NotEmpty(t, a.Parts[0].chunks)
	return a
}

// numberedLines returns the lines of independent keys, which are the numbers below count.
func numberedLines(count int) (lines []string) {
	for i := range count {
		lines = append(lines, fmt.Sprintf(`{"key":"%d","value":"1","rev":"20.a@h#1"}`, i))
	}
	return lines
}

// restoredKeys returns the keys in the order of a restore.
func restoredKeys(t *testing.T, a *Archive) (keys []string) {
	require.NoError(t, a.Parts[0].EachWave(func(wave []*Record) error {
		for _, r := range wave {
			key, err := a.Key(r)
			require.NoError(t, err)
			require.False(t, r.Orphan)
			if !r.Outside {
				keys = append(keys, term.Format(key))
			}
		}
		return nil
	}))
	return keys
}

func TestIndependentRecordsLeaveMemory(t *testing.T) {
	const count, maxBytesPerKey = 5 * chunkRecords, 20
	liveHeapBytes := func() int {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int(m.HeapAlloc)
	}
	before := liveHeapBytes()
	a := readLarge(t, numberedLines(count)...)
	require.Less(t, liveHeapBytes()-before, count*maxBytesPerKey)
	require.Equal(t, count, a.Parts[0].Len())
}

func TestChunkKeepsAllFieldsOfARecord(t *testing.T) {
	a := readLines(t, `{"key":"k","value":"1","ties":["{node,a}"]}`, `{"key":"{paxos_kv_entity_host,kind,index}","value":"stale"}`,
		`{"key":"{paxos_kv_entity,kind,<<1>>}","value":"{wanted,1}","rev":"20.a@h#1",`+
			`"ties":["{mutable,true}","{prev,{15,<<\"a@h\">>,1}}","{since,{10,<<\"b@h\">>,2}}"]}`)
	records := a.Parts[0].records
	require.Equal(t, Derived, records[1].Role)
	c, err := a.spool.addChunk(records)
	require.NoError(t, err)
	read, err := a.spool.readChunk(c)
	require.NoError(t, err)
	require.Equal(t, records, read)
}

func TestTiesAndSelectionsReachIntoChunks(t *testing.T) {
	first, last := `{"key":"first","value":"1","ties":["{key,7}"]}`, `{"key":"last","value":"1","ties":["{key,8}"]}`
	a := readLarge(t, slices.Concat([]string{first}, numberedLines(chunkRecords), []string{last})...)
	keys := restoredKeys(t, a)
	require.Len(t, keys, chunkRecords+2)
	require.Equal(t, []string{"first", "last"}, keys[chunkRecords:])

	selected := []string{"3", "8", "first"}
	require.NoError(t, a.Select(func(key string) bool { return slices.Contains(selected, term.Format(term.Raw(key))) }))
	require.Equal(t, selected, restoredKeys(t, a))
	require.Equal(t, len(selected), a.Parts[0].Len())
}

func TestRepeatedKeyIsFoundInAChunk(t *testing.T) {
	lines := numberedLines(chunkRecords)
	repeated, err := readLarge(t, lines...).Repeated()
	require.NoError(t, err)
	require.Nil(t, repeated)
	repeated, err = readLarge(t, append(lines, lines[5])...).Repeated()
	require.NoError(t, err)
	require.Equal(t, chunkRecords+1, repeated.Line)
}
