package term

import (
	"fmt"
	"slices"
	"strings"

	"github.com/paxoskv/paxoskv/internal/base/termfmt"
)

// noteUnknownKey records a key for which the struct of a plan has no field.
func (c *converter) noteUnknownKey(p *plan, t part) {
	if len(c.survey.Unknown) == termfmt.MaxUnknownKeys {
		return
	}
	key := c.value(t)
	name := termfmt.FieldName(key)
	if strings.HasPrefix(name, "__") && strings.HasSuffix(name, "__") { // __struct__, Ecto's __meta__
		return
	}
	if name == "" {
		name = Format(key)
	}
	name = fmt.Sprintf("%.100s", name)
	if !slices.ContainsFunc(c.survey.Unknown, func(k termfmt.UnknownKey) bool { return k.Name == name }) {
		c.survey.Unknown = append(c.survey.Unknown, termfmt.UnknownKey{Name: name, Struct: p.goType})
	}
}
