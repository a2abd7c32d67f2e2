package report

import (
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/internal/store/bucket"
	"github.com/paxoskv/paxoskv/term"
)

func say(parts []Part) string {
	var b strings.Builder
	for _, p := range parts {
		b.WriteString(p.Text + p.Term + p.Node)
		if p.Time != 0 {
			b.WriteString("TIME")
		}
	}
	return b.String()
}

func TestTiesAndErasuresAreDescribed(t *testing.T) {
	pid := etf.Pid{Node: "a@h", ID: 7, Creation: 3}
	process, err := bucket.TieToPID(pid)
	require.NoError(t, err)
	key, err := bucket.TieToKey(etf.Tuple{etf.Atom("a"), 1})
	require.NoError(t, err)
	key.Subject = "\x01B" + key.Subject // the bucket, and the key
	node, deadline := paxos.Tie{Kind: paxos.TieNode, Node: "a@h"}, paxos.Tie{Kind: paxos.TieTime, Deadline: 1}
	for want, ties := range map[string][]paxos.Tie{
		"permanent": nil, "process <0.7.0> on a@h": {process}, "a@h runs.*until TIME": {deadline, node},
		`key \{a,1\}`: {key}, "bucket is emptied": {{Kind: paxos.TieKey, Subject: "\x00"}},
	} {
		require.Regexp(t, want, say(describeLifetime(ties, nil)))
	}
	itself, err := term.Encode(pid)
	require.NoError(t, err)
	require.Regexp(t, "that process on a@h", say(describeLifetime([]paxos.Tie{process}, itself)))
	require.Regexp(t, "<0.7.0> on a@h exited", say(describeErasure(process, false)))
	require.Regexp(t, "node a@h stopped", say(describeErasure(process, true)))
	require.Regexp(t, "node a@h stopped", say(describeErasure(node, true)))
	require.Regexp(t, "deadline", say(describeErasure(deadline, false)))
	require.Regexp(t, "ties", say(describeErasure(paxos.Tie{}, false)))
}

func TestTruncateLimitsLengthAndEscapesBidi(t *testing.T) {
	long, whole := Truncate(strings.Repeat("ä", maxTermRunes+1))
	require.Equal(t, strings.Repeat("ä", maxTermRunes)+"…", long)
	require.False(t, whole)
	reversed, whole := Truncate("\"a\u202eb\"")
	require.Equal(t, `"a\x{202E}b"`, reversed)
	require.True(t, whole)
}

func TestBatchSurvivesTermRoundTrip(t *testing.T) {
	news := ChangeBatch{Total: 7, Changes: []Change{{Kind: "chosen", At: 1 << 42, Bucket: "B", Key: "“k”", Whole: true, Value: "1",
		Why: []Part{text("while "), {Node: "a@h"}, text(" runs"), {Time: 9}}, By: "a@h", Rev: "7.a@h#1",
		Subject: "name 7", Event: []Part{text("unregistered")}}, {Kind: "more", Why: []Part{}, Event: []Part{}}}}
	raw, err := term.Encode(news)
	require.NoError(t, err)
	var got ChangeBatch
	require.NoError(t, term.DecodeInto(raw, &got))
	require.Equal(t, news, got)
}

func TestOnlyPrintableBinariesAreText(t *testing.T) {
	formatted := func(v any) string {
		raw, err := term.Encode(v)
		require.NoError(t, err)
		return FormatText(raw)
	}
	for content, want := range map[string]string{
		`{"é": 1}`: `{"é": 1}`, "a\r\n\tb": "a\r\n\tb", "\u202eabc": `\x{202E}abc`, "": "", "a\xff": "", "\x1b[31m": "",
		strings.Repeat("😀", 300): strings.Repeat("😀", 300), strings.Repeat("😀", 1<<16): strings.Repeat("😀", 300) + "…",
	} {
		require.Equal(t, want, formatted([]byte(content)))
	}
	require.Empty(t, formatted("a string"))
}
