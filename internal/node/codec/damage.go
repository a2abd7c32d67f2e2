package codec

import "github.com/paxoskv/paxoskv/internal/paxos"

// damageMessage continues transferMessage for the types of paxos.CapDamage.
func (c *coder) damageMessage(b paxos.Body) paxos.Body {
	switch m := b.(type) {
	case paxos.ValueRequest:
		c.head(76)
		c.valueRef(&m.Ref)
		return result(c, &m)
	case paxos.ValueReply:
		c.head(77)
		c.valueRef(&m.Ref)
		c.text((*string)(&m.Value))
		return result(c, &m)
	case paxos.IntactRequest:
		c.head(78)
		return result(c, &m)
	case paxos.Intact:
		c.head(79)
		return result(c, &m)
	}
	return c.vacancyMessage(b)
}

func (c *coder) valueRef(ref *paxos.ValueRef) {
	c.key(&ref.Key)
	c.ballot(&ref.Rev)
}
