package codec

import "github.com/paxoskv/paxoskv/internal/paxos"

// spaceMessage continues vacancyMessage for the type of paxos.CapSpace.
func (c *coder) spaceMessage(b paxos.Body) paxos.Body {
	m, isSpace := b.(paxos.Space)
	if !isSpace {
		c.untagged(b)
		return nil
	}
	c.head(57)
	c.space(&m)
	return result(c, &m)
}

func (c *coder) space(m *paxos.Space) {
	c.uvarint(&m.Incarnation)
	c.uvarint(&m.Serial)
	for i := range m.Gauges {
		g := &m.Gauges[i]
		c.varint(&g.Used)
		c.varint(&g.Limit)
		c.varint(&g.Margin)
	}
	c.varint(&m.MaxWrite)
	c.varint(&m.Keys)
	c.bool(&m.Persistent)
	c.bool(&m.Full)
	c.bool(&m.RefusesUpkeep)
}
