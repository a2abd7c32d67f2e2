package codec

import "github.com/paxoskv/paxoskv/internal/paxos"

// vacancyMessage continues damageMessage for the types of paxos.CapVacate.
func (c *coder) vacancyMessage(b paxos.Body) paxos.Body {
	switch m := b.(type) {
	case paxos.VacancyRequest:
		c.head(58)
		list(c, &m.Confirmed, minIDBytes, (*coder).id)
		return result(c, &m)
	case paxos.Dispensable:
		c.head(59)
		list(c, &m.Failed, minIDBytes, (*coder).id)
		c.bool(&m.IsCurrent)
		list(c, &m.Members, minIDBytes, (*coder).id)
		return result(c, &m)
	case paxos.Forecast:
		c.head(60)
		c.space(&m.Space)
		for class := range m.Room {
			c.varint(&m.Room[class])
		}
		c.bool(&m.AwaitsCollection)
		return result(c, &m)
	}
	return c.spaceMessage(b)
}
