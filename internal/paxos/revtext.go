package paxos

import (
	"fmt"
	"strconv"
	"strings"
)

// ParseRev parses the result of Rev.String.
func ParseRev(text string) (Rev, error) {
	counter, rest, _ := strings.Cut(text, ".")
	end := strings.LastIndexByte(rest, '#')
	c, counterErr := strconv.ParseUint(counter, 10, 64)
	incarnation, incarnationErr := strconv.ParseUint(rest[end+1:], 36, 64)
	if end < 0 || counterErr != nil || incarnationErr != nil {
		return Rev{}, fmt.Errorf("invalid rev %.100q: expected TOKEN.NODE#INCARNATION, such as 1797492000000000.a@10.0.0.1#8rc4kbdvss1s", text)
	}
	return Rev{Counter: c, Proposer: NodeID{Name: rest[:end], Incarnation: incarnation}}, nil
}
