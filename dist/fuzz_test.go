package dist

import (
	"bytes"
	"context"
	"io"
	"testing"
	"time"

	"github.com/paxoskv/paxoskv/dist/internal/control"
	"github.com/paxoskv/paxoskv/dist/internal/frame"
	"github.com/paxoskv/paxoskv/dist/internal/shake"

	"github.com/ergo-services/ergo/etf"
	"github.com/stretchr/testify/require"
)

// FuzzHandshake lets a peer send anything instead of a handshake. It cannot know the
// cookie, so there must never be a link.
func FuzzHandshake(f *testing.F) {
	var good bytes.Buffer
	shake.Write(&good, 2, shake.AppendName(nil, shake.Name{Flags: shake.Announced, Name: "p@h"}))
	shake.Write(&good, 2, shake.AppendReply(nil, shake.Reply{}))
	f.Add(good.Bytes(), true)
	good.Reset()
	shake.Write(&good, 2, shake.AppendStatus(nil, shake.Alive))
	shake.Write(&good, 2, shake.AppendChallenge(nil, shake.Challenge{Name: shake.Name{Flags: shake.Announced, Name: "p@h"}}))
	shake.Write(&good, 2, shake.AppendAck(nil, shake.Ack{}))
	f.Add(good.Bytes(), false)
	f.Fuzz(func(t *testing.T, b []byte, inbound bool) {
		w := lonelyWire(t)
		defer w.stop()
		conn := scripted{in: bytes.NewReader(b)}
		ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
		defer cancel()
		var l *connection
		var err error
		if inbound {
			l, err = w.acceptHandshake(ctx, conn, w.outbound, new(shake.Name))
		} else {
			l, err = w.initiateHandshake(ctx, conn, w.outbound, "p@h")
		}
		require.Error(t, err)
		require.Nil(t, l)
		require.Empty(t, w.table.entries, "nothing is left behind")
		require.Empty(t, w.challenges.open)
	})
}

// FuzzFrames lets a linked peer send anything.
func FuzzFrames(f *testing.F) {
	from, local := control.Who{Pid: somePid}, control.Who{Pid: etf.Pid{Node: "a@h", ID: 1004, Creation: 1}}
	for _, m := range []control.Message{
		{Op: control.Send, From: from, To: local},
		{Op: control.RegSend, From: from, To: control.Who{Name: "Elixir.Name"}},
		{Op: control.AliasSend, From: from, Ref: someRef},
		{Op: control.Link, From: from, To: local},
		{Op: control.UnlinkID, ID: 1, From: from, To: local},
		{Op: control.UnlinkIDAck, ID: 1, From: from, To: local},
		{Op: control.Exit, From: from, To: local, Reason: "x", Payload: true},
		{Op: control.Exit, From: from, To: local, Reason: "x"},
		{Op: control.Monitor, From: from, To: local, Ref: someRef},
		{Op: control.Monitor, From: from, To: control.Who{Name: "n"}, Ref: someRef},
		{Op: control.Demonitor, From: from, To: local, Ref: someRef},
		{Op: control.MonitorExit, From: from, To: local, Ref: someRef, Reason: "x", Payload: true},
	} {
		for _, cuts := range []bool{false, true} {
			f.Add(framed(f, cuts, m, []byte{7}))
		}
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		w := lonelyWire(t)
		defer w.stop()
		l := newConnection(w, scripted{}, shake.Name{Name: "p@h", Flags: shake.Announced}, false)
		l.router = emptyNode{}
		for _, owned := range []bool{false, true} {
			l.handle(append([]byte(nil), b...), owned)
		}
		// All that was enqueued in answer must be whole frames with a control tuple.
		s := frame.NewScanner(bytes.NewReader(drain(l.queue)), 1<<20)
		for {
			answer, _, err := s.Next()
			if err != nil {
				require.ErrorIs(t, err, io.EOF)
				break
			}
			_, _, err = control.Parse(answer[len(frame.Header):], nil)
			require.NoError(t, err)
		}
		l.queue.close()
	})
}
