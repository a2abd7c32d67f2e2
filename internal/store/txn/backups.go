package txn

import (
	"bytes"
	"encoding/binary"
	"slices"
	"time"

	"github.com/paxoskv/paxoskv/internal/paxos"
	"github.com/paxoskv/paxoskv/term"
)

// This file has the value of a pause key: a list with one binary for each backup. Nodes of release
// 0.4 store the bare ID, and keep the binaries of other backups as they are.

// A backup is an element of that list.
type backup struct {
	id []byte
	// deadline is when its pause expires unless it is renewed. It is zero for a bare ID.
	deadline time.Time
}

// deadlineTag begins a binary that has a deadline before the ID: 8 bytes, in milliseconds.
const deadlineTag = "\xffuntil"

// timeLeft returns how long transactions still wait for the backup, if it is not renewed.
func (b backup) timeLeft(now time.Time) time.Duration {
	if b.deadline.IsZero() {
		return PausePatience
	}
	return min(b.deadline.Sub(now), PausePatience) // the clocks may have jumped back
}

func encodeBackups(backups []backup) paxos.Value {
	binaries := make([][]byte, len(backups))
	for i, b := range backups {
		if !b.deadline.IsZero() {
			binaries[i] = binary.BigEndian.AppendUint64([]byte(deadlineTag), uint64(b.deadline.UnixMilli()))
		}
		binaries[i] = slices.Concat(binaries[i], b.id)
	}
	value, _ := term.Encode(binaries) // binaries always encode
	return paxos.Value(value)
}

// backupsOf returns the backups of a pause, which may be nil.
func backupsOf(pause *paxos.Entry) ([]backup, error) {
	if pause == nil {
		return nil, nil
	}
	var binaries [][]byte
	if err := term.DecodeInto([]byte(pause.Value), &binaries); err != nil {
		return nil, err
	}
	backups := make([]backup, len(binaries))
	for i, stored := range binaries {
		backups[i].id = stored
		if rest, isTagged := bytes.CutPrefix(stored, []byte(deadlineTag)); isTagged && len(rest) >= 8 {
			backups[i] = backup{rest[8:], time.UnixMilli(int64(binary.BigEndian.Uint64(rest)))}
		}
	}
	return backups, nil
}
