package entitykey_test

import (
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

var thirdMessage = entitykey.Ticket{Kind: "lots", ID: "a.\xff", Position: entitykey.Position{At: 258, Count: 2, Sequence: [12]byte{11: 7}}}

func TestTicketHasOneTextForm(t *testing.T) {
	const text = "0000000000000102" + "00000002" + "000000000000000000000007" + ".6c6f7473.612eff"
	require.Equal(t, text, thirdMessage.String())
	parsed, ok := entitykey.ParseTicket(text)
	require.True(t, ok)
	require.Equal(t, thirdMessage, parsed)

	for _, bad := range []string{"", "..", text[2:], text + "0", text + ".00", strings.ToUpper(text), "f" + text[1:],
		text[:49] + "ff.61", text + strings.Repeat("61", entitykey.MaxIDBytes)} {
		_, ok := entitykey.ParseTicket(bad)
		require.False(t, ok, bad)
	}
}

func TestMessageKeyHasItsTicket(t *testing.T) {
	key := encoded(t, thirdMessage.Key())
	parsed, ok := entitykey.ParseMessageKey(key)
	require.True(t, ok)
	require.Equal(t, thirdMessage, parsed)
	require.True(t, entitykey.IsMessageKey(key))
	require.False(t, entitykey.IsReceiptKey(key))

	receipt := encoded(t, entitykey.ReceiptKey(etf.Atom("lots"), "a", "key"))
	require.True(t, entitykey.IsReceiptKey(receipt))
	for _, other := range []term.Raw{receipt, encoded(t, entitykey.BeforeMessages(etf.Atom("lots"), 1))} {
		_, ok = entitykey.ParseMessageKey(other)
		require.False(t, ok)
	}
}

func TestEarlierMessagesOfSequenceAreBounded(t *testing.T) {
	earlier := slices.Collect(thirdMessage.Earlier())
	require.Equal(t, []uint32{1, 0}, []uint32{earlier[0].Count, earlier[1].Count})
	require.Len(t, earlier, 2)
	foreign := entitykey.Ticket{Position: entitykey.Position{Count: math.MaxUint32}}
	require.Len(t, slices.Collect(foreign.Earlier()), entitykey.MaxSequence)
}

func TestMessageKeepsFieldsOfLaterRelease(t *testing.T) {
	posted := entitykey.Message{Ticket: thirdMessage, Request: encoded(t, 1), Follows: []entitykey.Ticket{thirdMessage}, IsTimer: true,
		Failures: 3, RetryAt: 1 << 45, Error: "down", Trace: []byte("span")}
	parsed, err := entitykey.ParseMessage(thirdMessage, encoded(t, posted.Value()))
	require.NoError(t, err)
	require.Equal(t, posted, parsed)

	later := encoded(t, append(posted.Value().(term.Map), term.Pair{Key: etf.Atom("priority"), Value: 1}))
	parsed, err = entitykey.ParseMessage(thirdMessage, later)
	require.NoError(t, err)
	require.Equal(t, later, encoded(t, parsed.Value()))
}

func TestForeignValueIsNoMessage(t *testing.T) {
	for _, text := range []string{"1", "#{}", "#{request => 1}", "#{request => <<1>>, follows => [<<1>>]}", "#{request => <<1>>, failures => -1}"} {
		value, err := term.Parse(text)
		require.NoError(t, err)
		_, err = entitykey.ParseMessage(thirdMessage, encoded(t, value))
		require.ErrorIs(t, err, entitykey.ErrForeignMessage, text)
	}
}
