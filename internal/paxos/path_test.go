package paxos_test

import (
	"math/rand"
	"slices"
	"strings"
	"testing"
	"testing/quick"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// inKeyOrder has terms of every form that a path treats specially, sorted.
var inKeyOrder = []string{`<<>>`, `<<"a">>`, `<<"ab">>`, `<<"b">>`, `1`, `300`, `a`, `[]`, `"a"`, `"ab"`, `"ab` + strings.Repeat("c", 70000) + `"`,
	`[97,1000]`, `[97|a]`, `[97|b]`, `"b"`, `{}`, `{a}`, `{a` + strings.Repeat(",1", 300) + `}`, `{a,2}`, `{a,2,x}`, `{a,256}`, `{b}`}

func canonicalTerms(t *testing.T) (terms []paxos.Key) {
	for _, text := range inKeyOrder {
		v, err := term.Parse(text)
		require.NoError(t, err)
		key, err := term.Key(v)
		require.NoError(t, err)
		terms = append(terms, paxos.Key(key))
	}
	return terms
}

func TestKeyOrderIgnoresLengths(t *testing.T) {
	terms, order := canonicalTerms(t), paxos.KeyOrder("bucket")
	for i, a := range terms {
		for j, b := range terms[:i] {
			require.Positive(t, order("bucket"+a, "bucket"+b), "%.20s, %.20s", inKeyOrder[i], inKeyOrder[j])
			require.Negative(t, order("bucket"+b, "bucket"+a))
		}
	}
}

func TestPathSelectsEveryTermWithThePrefix(t *testing.T) {
	terms := canonicalTerms(t)
	for i, prefix := range terms {
		begins, err := term.Prefix(term.Raw(prefix))
		require.NoError(t, err)
		paths := paxos.NewPaths("<z", paxos.PathOf(string(prefix)).String(), "~")
		for j, key := range terms {
			improper := strings.Contains(inKeyOrder[i], "|") // those share their paths
			require.Equal(t, begins(string(key)), paths.Select(string(key)) && (!improper || i == j), "%.20s, %.20s", inKeyOrder[i], inKeyOrder[j])
		}
	}
}

// A peer may send any bytes as a key.
func TestPathsCompareAsTheirBytes(t *testing.T) {
	termOf := func(b []byte) string {
		for i := range b {
			b[i] = "\x00a"[b[i]%2]
		}
		return "\x83" + string(rune('h'+len(b)%7)) + string(b[:len(b)/6])
	}
	require.NoError(t, quick.Check(func(a, b []byte) bool {
		p, q := paxos.PathOf(termOf(a)), paxos.PathOf(termOf(b))
		return p.Compare(q) == strings.Compare(p.String(), q.String()) && p.HasPrefix(q) == strings.HasPrefix(p.String(), q.String())
	}, &quick.Config{MaxCount: 5000, Rand: rand.New(rand.NewSource(1))}))
}

func TestUnitedRangesEndWithShortestIncompleteReply(t *testing.T) {
	replies := []paxos.Range{{Keys: []paxos.Key{"b1", "b3"}, More: true}, {Keys: []paxos.Key{"b1", "b2", "b5"}, More: true}, {Keys: []paxos.Key{"b0"}}}
	for range 2 {
		keys, more := paxos.UniteRanges("b", replies)
		require.Equal(t, []paxos.Key{"b0", "b1", "b2", "b3"}, keys, "the first member may store b4")
		require.True(t, more)
		slices.Reverse(replies)
	}
	keys, more := paxos.UniteRanges("b", []paxos.Range{{Keys: []paxos.Key{"b2"}}, {Keys: []paxos.Key{"b1"}}})
	require.Equal(t, []paxos.Key{"b1", "b2"}, keys)
	require.False(t, more)
}
