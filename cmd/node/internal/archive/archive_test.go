package archive

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/node/driver"
	"github.com/paxoskv/paxoskv/term"
	"github.com/paxoskv/paxoskv/tests/support/parts"
)

const backupOfTwo = `{"key":"leader","value":"{node,1}","rev":null,"ties":[]}
{"key":"\"caf\u00e9\"","value":"1","ties":["{key,leader}"]}
{"keys":2}
`

// Other programs may change the encoding of a backup, reformat it, or concatenate several.
func TestReencodedBackupIsRead(t *testing.T) {
	utf16 := "\xff\xfe"
	for _, c := range strings.ReplaceAll(backupOfTwo, "\n", "\r\n") {
		utf16 += string([]byte{byte(c), 0})
	}
	for name, text := range map[string]string{
		"as it is": backupOfTwo, "a mark": "\ufeff" + backupOfTwo, "Windows": strings.ReplaceAll(backupOfTwo, "\n", "\r\n"), "UTF-16": utf16,
		"formatted": strings.ReplaceAll(backupOfTwo, `,"`, ",\n  \""),
	} {
		all, err := Read(strings.NewReader(text))
		require.NoError(t, err, name)
		records := all.Parts[0].records
		require.Len(t, records, 2, name)
		key, _ := all.Key(records[1])
		value, _ := all.Value(records[0])
		require.Equal(t, []string{"\"caf\u00e9\"", "{node,1}"}, []string{term.Format(key), term.Format(value)}, name)
		require.Equal(t, records[:1], records[1].Targets, name)
	}
	all, err := Read(strings.NewReader(backupOfTwo + backupOfTwo))
	require.NoError(t, err)
	require.Len(t, all.Parts, 2)
}

func readLines(t *testing.T, lines ...string) *Archive {
	t.Helper()
	a, err := Read(strings.NewReader(fmt.Sprintf("%s\n{\"keys\":%d}\n", strings.Join(lines, "\n"), len(lines))))
	require.NoError(t, err)
	t.Cleanup(a.Close)
	return a
}

func TestMalformedTieIsRejected(t *testing.T) {
	for _, tie := range []string{"key", "{key}", "{key,a,b}", "{untill,5}", "{until,soon}", "{until,-1}", "{pid,a}", "{node,1}", "{prev,1}", "[key,a]", "{"} {
		_, err := Read(strings.NewReader("\n" + `{"key":"k","value":"1","ties":["` + tie + `"]}` + "\n" + `{"keys":1}`))
		require.ErrorContains(t, err, "line 2: key k: tie "+tie)
	}
}

func TestTieToEarlierEntryIsOrphaned(t *testing.T) {
	const target = `{"key":"lease","value":"1","rev":"20.a@h#1","ties":["{prev,{15,<<\"a@h\">>,1}}"]}`
	for fields, orphan := range map[string]bool{
		`"rev":"30.b@h#1","key_revs":["20.a@h#1"]`: false, `"rev":"5.b@h#1","key_revs":["20.a@h#1"]`: false,
		`"rev":"30.b@h#1","key_revs":["10.a@h#1"]`: true,
		`"rev":"30.a@h#1"`:                         false, `"rev":"19.a@h#1"`: true, `"rev":"19.b@h#1"`: false, `"rev":"12.b@h#1"`: true,
	} {
		a := readLines(t, `{"key":"k","value":"1","ties":["{key,lease}"],`+fields+`}`, target)
		require.Equal(t, orphan, a.Parts[0].records[0].Orphan, fields)
	}
}

// Each key of a chain is yielded once, after its target, whatever the order in the file.
func TestChainIsYieldedOnceInOrder(t *testing.T) {
	const length = 1000
	var lines []string
	for i := length - 1; i > 0; i-- {
		lines = append(lines, fmt.Sprintf(`{"key":"%d","value":"1","ties":["{key,%d}"]}`, i, i-1))
	}
	line := length
	err := readLines(t, append(lines, `{"key":"0","value":"1"}`)...).Parts[0].EachWave(func(wave []*Record) error {
		require.Len(t, wave, 1)
		require.Equal(t, line, wave[0].Line)
		line--
		return nil
	})
	require.NoError(t, err)
	require.Zero(t, line)
}

func TestLargeValuesLeaveMemory(t *testing.T) {
	parts.Long(t)
	long := strings.Repeat("x", maxSpoolMemory)
	a := readLines(t, `{"key":"a","value":"<<\"`+long+`\">>"}`, `{"key":"b","value":"2"}`)
	require.Less(t, len(a.spool.memory), 100)
	for i, want := range []any{[]byte(long), 2} {
		raw, err := a.Value(a.Parts[0].records[i])
		require.NoError(t, err)
		got, err := term.Decode(raw)
		require.NoError(t, err)
		require.Equal(t, want, got)
	}
	require.ErrorContains(t, a.Parts[0].records[0].Check("b", driver.Limits{Value: 1000}), "the limit is 1000")
}

func TestInvalidBackupsAreRejected(t *testing.T) {
	lines := strings.SplitAfter(backupOfTwo, "\n")
	for want, text := range map[string]string{
		"last line.*missing": lines[0] + lines[1], "truncated": "", "nothing was put.*last line": backupOfTwo + lines[0],
		"line 2: .*count is 2.* 1 keys.* to 1":                lines[0] + lines[2],
		"line 1: key a: .*token.* 1152921504606846976.*limit": `{"key":"a","value":"1","rev":"1152921504606846976.a@h#1"}`,
		"line 1: .*bucket.*name":                              `{"keys":0,"kind":"emptiable"}`,
		"line 2: .*value.*missing":                            lines[0] + `{"key":"a"}` + "\n" + lines[2],
		"line 2: key a: value: column 1:":                     lines[0] + `{"key":"a","value":"]"}` + "\n" + lines[2],
		"line 2: encoding: invalid UTF-8":                     lines[0] + "{\"key\":\"caf\xe9\"",
		"line 1: unexpected array":                            "[{}]",
		"line 3: invalid character":                           lines[0] + lines[1] + "\u201ckeys\u201d\n",
	} {
		_, err := Read(strings.NewReader(text))
		require.Error(t, err, want)
		require.Regexp(t, want, err.Error())
	}
}

// A program that assumes another encoding cannot corrupt an ASCII backup.
func TestBackupIsASCII(t *testing.T) {
	var out bytes.Buffer
	_, err := asciiWriter{&out}.Write([]byte("{\"caf\u00e9 \U0001F600\"}\n"))
	require.NoError(t, err)
	require.Equal(t, `{"caf\u00e9 \ud83d\ude00"}`+"\n", out.String())
}

func TestOwnerOfEntityDoesNotCountAgainstLimit(t *testing.T) {
	a := readLines(t,
		`{"key":"{paxos_kv_entity,kind,<<1>>}","value":"{wanted,1}"}`,
		`{"key":"{other,kind,<<1>>}","value":"{wanted,1}"}`)
	record, other := a.Parts[0].records[0], a.Parts[0].records[1]
	withoutOwner := len("\x83h\x02a\x01")
	require.NoError(t, record.Check("b", driver.Limits{Value: withoutOwner}))
	require.Error(t, record.Check("b", driver.Limits{Value: withoutOwner - 1}))
	require.Error(t, other.Check("b", driver.Limits{Value: withoutOwner}))
}
