package control_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/ext"
	"github.com/paxoskv/paxoskv/term"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

var (
	from  = etf.Pid{Node: "a@b", ID: 1, Creation: 2}
	to    = etf.Pid{Node: "c@d", ID: 3, Creation: 4}
	ref   = etf.Ref{Node: "a@b", Creation: 2, ID: [5]uint32{9, 8, 7}}
	token = etf.Tuple{0, 1, 2, from, 3}
	none  = etf.Atom("")
)

// forms is every control tuple that a peer may send, as OTP writes it.
var forms = []struct {
	tuple etf.Tuple
	want  control.Message
}{
	{etf.Tuple{1, from, to}, control.Message{Op: control.Link}},
	{etf.Tuple{2, none, to}, control.Message{Op: control.Send, Payload: true}},
	{etf.Tuple{3, from, to, etf.Atom("normal")}, control.Message{Op: control.Exit}},
	{etf.Tuple{4, from, to}, control.Message{Op: control.Unlink}},
	{etf.Tuple{5}, control.Message{Op: control.NodeLink}},
	{etf.Tuple{6, from, none, etf.Atom("name")}, control.Message{Op: control.RegSend, Payload: true}},
	{etf.Tuple{7, from, to}, control.Message{Op: control.GroupLeader}},
	{etf.Tuple{8, from, to, none}, control.Message{Op: control.Exit2}},
	{etf.Tuple{12, none, to, token}, control.Message{Op: control.Send, Payload: true}},
	{etf.Tuple{13, from, to, token, none}, control.Message{Op: control.Exit}},
	{etf.Tuple{16, from, none, etf.Atom("name"), token}, control.Message{Op: control.RegSend, Payload: true}},
	{etf.Tuple{18, from, to, token, none}, control.Message{Op: control.Exit2}},
	{etf.Tuple{19, from, to, ref}, control.Message{Op: control.Monitor}},
	{etf.Tuple{19, from, etf.Atom("name"), ref}, control.Message{Op: control.Monitor}},
	{etf.Tuple{20, from, to, ref}, control.Message{Op: control.Demonitor}},
	{etf.Tuple{21, from, to, ref, etf.Atom("normal")}, control.Message{Op: control.MonitorExit}},
	{etf.Tuple{21, etf.Atom("name"), to, ref, etf.Atom("normal")}, control.Message{Op: control.MonitorExit}},
	{etf.Tuple{22, from, to}, control.Message{Op: control.Send, Payload: true}},
	{etf.Tuple{23, from, to, token}, control.Message{Op: control.Send, Payload: true}},
	{etf.Tuple{24, from, to}, control.Message{Op: control.Exit, Payload: true}},
	{etf.Tuple{25, from, to, token}, control.Message{Op: control.Exit, Payload: true}},
	{etf.Tuple{26, from, to}, control.Message{Op: control.Exit2, Payload: true}},
	{etf.Tuple{27, from, to, token}, control.Message{Op: control.Exit2, Payload: true}},
	{etf.Tuple{28, from, to, ref}, control.Message{Op: control.MonitorExit, Payload: true}},
	{etf.Tuple{29, ref, from, from, token, etf.List{}}, control.Message{Op: control.SpawnRequest, Payload: true}},
	{etf.Tuple{30, ref, from, from, token, etf.List{}, token}, control.Message{Op: control.SpawnRequest, Payload: true}},
	{etf.Tuple{31, ref, to, 0, none}, control.Message{Op: control.SpawnReply}},
	{etf.Tuple{32, ref, to, 0, none, token}, control.Message{Op: control.SpawnReply}},
	{etf.Tuple{33, from, ref}, control.Message{Op: control.AliasSend, Payload: true}},
	{etf.Tuple{34, from, ref, token}, control.Message{Op: control.AliasSend, Payload: true}},
	{etf.Tuple{37, 0, from, to}, control.Message{Op: control.Send, Payload: true}},
	{etf.Tuple{37, 1, from, to}, control.Message{Op: control.Send, Payload: true}},
	{etf.Tuple{37, 2, from, to, token}, control.Message{Op: control.Send, Payload: true}},
	{etf.Tuple{37, 4, from, ref}, control.Message{Op: control.AliasSend, Payload: true}},
	{etf.Tuple{37, 7, from, ref, token}, control.Message{Op: control.AliasSend, Payload: true}},
	{etf.Tuple{37, 9, from, etf.Atom("name")}, control.Message{Op: control.RegSend, Payload: true}},
	{etf.Tuple{37, 17, from, to}, control.Message{Op: control.Exit2, Payload: true}},
	{etf.Tuple{35, uint64(1) << 63, from, to}, control.Message{Op: control.UnlinkID, ID: 1 << 63}},
	{etf.Tuple{36, uint64(1) << 63, from, to}, control.Message{Op: control.UnlinkIDAck, ID: 1 << 63}},
}

// sent are the forms that Append uses.
var sent = []int{1, 2, 3, 6, 19, 20, 21, 22, 24, 28, 33, 35, 36}

func encode(t testing.TB, tuple etf.Tuple) []byte {
	t.Helper()
	b, err := term.Encode(tuple)
	require.NoError(t, err)
	return b[1:]
}

func TestParseAcceptsEveryVariant(t *testing.T) {
	for _, f := range forms {
		b := encode(t, f.tuple)
		m, rest, err := control.Parse(append(b, "payload"...), nil)
		require.NoError(t, err, "%v", f.tuple)
		require.Equal(t, "payload", string(rest))
		require.Equal(t, f.want.Op, m.Op)
		require.Equal(t, f.want.Payload, m.Payload)
		require.Equal(t, f.want.ID, m.ID)
		for _, element := range f.tuple[1:] {
			if p, ok := element.(etf.Pid); ok {
				require.Equal(t, p, map[etf.Pid]control.Who{from: m.From, to: m.To}[p].Pid, "%v", f.tuple)
			}
			if element == etf.Atom("name") {
				require.True(t, m.From.Name == "name" || m.To.Name == "name", "%v", f.tuple)
			}
			if r, ok := element.(etf.Ref); ok {
				require.Equal(t, r, m.Ref)
			}
		}
		if slices.Contains(sent, f.tuple[0].(int)) {
			again, err := m.Append(nil)
			require.NoError(t, err)
			require.Equal(t, b, again, "%v", f.tuple)
		}
		for n := range b {
			_, _, err := control.Parse(b[:n], nil)
			require.Error(t, err)
		}
		_, _, err = control.Parse(encode(t, append(f.tuple, 1, 1, 1)), nil)
		require.ErrorIs(t, err, control.ErrMalformed, "%v with more elements", f.tuple)
	}
}

func TestParseReportsUnknownOperations(t *testing.T) {
	for _, n := range []any{0, 9, 38, 255, 1 << 40} {
		_, _, err := control.Parse(encode(t, etf.Tuple{n, from}), nil)
		require.ErrorIs(t, err, control.ErrUnknownOp)
	}
	for _, flags := range []int{12, 20, 24, 32} {
		_, _, err := control.Parse(encode(t, etf.Tuple{37, flags, from, to}), nil)
		require.ErrorIs(t, err, control.ErrUnknownOp)
	}
	_, _, err := control.Parse(encode(t, etf.Tuple{}), nil)
	require.ErrorIs(t, err, control.ErrMalformed)
	_, _, err = control.Parse(encode(t, etf.Tuple{etf.Atom("x")}), nil)
	require.ErrorIs(t, err, control.ErrMalformed)
}

// A trace token or exit reason may contain a term of an unknown type.
func TestParseHandlesUnknownTermTypes(t *testing.T) {
	const unknown = "\x01later"
	b := encode(t, etf.Tuple{3, from, to, 0})
	m, rest, err := control.Parse(append(b[:len(b)-2], unknown...), nil)
	require.NoError(t, err)
	require.Empty(t, rest)
	require.Equal(t, "...", m.Reason)
	b = encode(t, etf.Tuple{23, from, to, 0})
	_, _, err = control.Parse(append(b[:len(b)-2], unknown...), nil)
	require.ErrorIs(t, err, control.ErrUnknownOp)
}

func TestAppendEncodesAltactAlias(t *testing.T) {
	b, err := (&control.Message{Op: control.AltactAlias, From: control.Who{Pid: from}, Ref: ref}).Append(nil)
	require.NoError(t, err)
	require.Equal(t, encode(t, etf.Tuple{37, 4, from, ref}), b)
}

func TestAppendRejectsInvalidAtom(t *testing.T) {
	_, err := (&control.Message{Op: control.RegSend, To: control.Who{Name: etf.Atom(strings.Repeat("x", 300))}}).Append(nil)
	require.ErrorIs(t, err, ext.ErrAtom)
}

func FuzzParse(f *testing.F) {
	for _, form := range forms {
		f.Add(encode(f, form.tuple))
	}
	f.Add([]byte{105, 255, 255, 255, 255, 97, 1})
	f.Fuzz(func(t *testing.T, b []byte) {
		m, rest, err := control.Parse(b, &ext.Intern{})
		if err != nil {
			return
		}
		require.True(t, bytes.HasSuffix(b, rest))
		again, _, err := control.Parse(b, nil)
		require.NoError(t, err)
		require.Equal(t, m, again)
	})
}
