package codec

import "github.com/paxoskv/paxoskv/internal/paxos"

// Stored values use the same encoding as frames, with a separate ID table for each value. Changing
// it needs a new disk format (package disk).

// AppendBallot appends a ballot to dst.
func AppendBallot(dst []byte, b paxos.Ballot) ([]byte, error) {
	return value(dst, func(c *coder) { c.ballot(&b) })
}

// ReadBallot reads what AppendBallot wrote.
func ReadBallot(b []byte) (x paxos.Ballot, err error) {
	return x, read(b, func(c *coder) { c.ballot(&x) })
}

// AppendHeld appends an accepted entry and its ballot to dst.
func AppendHeld(dst []byte, h paxos.Held) ([]byte, error) {
	return value(dst, func(c *coder) { c.held(&h) })
}

// ReadHeld reads what AppendHeld wrote.
func ReadHeld(b []byte) (x paxos.Held, err error) {
	return x, read(b, func(c *coder) { c.held(&x) })
}

// AppendProvisional appends a provisional vote to dst.
func AppendProvisional(dst []byte, v *paxos.ProvisionalVote) ([]byte, error) {
	return value(dst, func(c *coder) { c.provisionalVote(v) })
}

// ReadProvisional reads what AppendProvisional wrote.
func ReadProvisional(b []byte) (*paxos.ProvisionalVote, error) {
	v := new(paxos.ProvisionalVote)
	return v, read(b, func(c *coder) { c.provisionalVote(v) })
}

// AppendSlot appends the floor and the collected ballot of a slot to dst.
func AppendSlot(dst []byte, floor, collected paxos.Ballot) ([]byte, error) {
	return value(dst, func(c *coder) { c.slot(&floor, &collected) })
}

// ReadSlot reads what AppendSlot wrote.
func ReadSlot(b []byte) (floor, collected paxos.Ballot, err error) {
	return floor, collected, read(b, func(c *coder) { c.slot(&floor, &collected) })
}

func (c *coder) slot(floor, collected *paxos.Ballot) {
	c.ballot(floor)
	c.ballot(collected)
}

// AppendMember appends the state of a member to dst.
func AppendMember(dst []byte, s *paxos.MemberState) ([]byte, error) {
	return value(dst, func(c *coder) { c.member(s) })
}

// ReadMember reads what AppendMember wrote.
func ReadMember(b []byte) (s paxos.MemberState, err error) {
	return s, read(b, func(c *coder) { c.member(&s) })
}

// Flags in the first byte of a MemberState.
const (
	hasConfig     = 1 << iota
	hasReserved   // absent before disk format 3
	isIncremental // a release that does not know this flag refuses the directory, as it must
	hasCaughtUp   // absent before disk format 7
)

func (c *coder) member(s *paxos.MemberState) {
	has := byte(0)
	if s.Config != nil {
		has |= hasConfig
	}
	if s.Reserved != 0 {
		has |= hasReserved
	}
	if s.CaughtUp != 0 {
		has |= hasCaughtUp
	}
	if s.Incremental {
		has |= isIncremental
	}
	c.byte(&has)
	c.implied(&s.Incremental, has&isIncremental != 0, "MemberState.Incremental")
	if has > hasConfig|hasReserved|isIncremental|hasCaughtUp {
		c.fail(ErrMalformed, "invalid member flags %d", has)
	}
	if has&hasConfig != 0 {
		required(c, &s.Config, (*coder).config)
	}
	c.uvarint((*uint64)(&s.Done))
	for _, b := range []*paxos.ConfigAcceptor{&s.Next, &s.Bootstrap} {
		c.ballot(&b.Promised)
		c.configVote(&b.Vote)
	}
	if has&hasReserved != 0 {
		c.uvarint(&s.Reserved)
	}
	if has&hasCaughtUp != 0 {
		c.uvarint((*uint64)(&s.CaughtUp))
	}
}

// AppendMarks appends saved marks to dst.
func AppendMarks(dst []byte, s *paxos.SavedMarks) ([]byte, error) {
	return value(dst, func(c *coder) { c.savedMarks(s) })
}

// ReadMarks reads what AppendMarks wrote.
func ReadMarks(b []byte) (s paxos.SavedMarks, err error) {
	return s, read(b, func(c *coder) { c.savedMarks(&s) })
}

func (c *coder) savedMarks(s *paxos.SavedMarks) {
	c.uvarint((*uint64)(&s.Cluster))
	c.uvarint((*uint64)(&s.Epoch))
	c.uvarint(&s.Writer.Incarnation)
	c.uvarint(&s.Writer.Commits)
	list(c, &s.Marks, minMarkBytes, (*coder).mark)
}

// AppendCapabilities appends the capabilities of the members.
func AppendCapabilities(dst []byte, all []paxos.MemberCapabilities) ([]byte, error) {
	return value(dst, func(c *coder) { list(c, &all, minIDBytes+1, (*coder).memberCapabilities) })
}

// ReadCapabilities reads what AppendCapabilities wrote.
func ReadCapabilities(b []byte) (all []paxos.MemberCapabilities, err error) {
	err = read(b, func(c *coder) { list(c, &all, minIDBytes+1, (*coder).memberCapabilities) })
	return all, err
}

func (c *coder) memberCapabilities(m *paxos.MemberCapabilities) {
	c.id(&m.Member)
	list(c, &m.Names, 1, func(c *coder, name *paxos.Capability) { c.text((*string)(name)) })
}

func value(dst []byte, form func(*coder)) ([]byte, error) {
	c := coders.Get().(*coder)
	defer c.release()
	c.buf = dst
	form(c)
	if c.err != nil {
		return dst, c.err
	}
	return c.buf, nil
}

func read(b []byte, form func(*coder)) error {
	c := coders.Get().(*coder)
	defer c.release()
	c.buf, c.reading = b, true
	form(c)
	if c.left() > 0 {
		c.fail(ErrMalformed, "%d trailing bytes", c.left())
	}
	return c.err
}
