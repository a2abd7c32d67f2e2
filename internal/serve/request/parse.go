package request

import "github.com/paxoskv/paxoskv/internal/node/driver"

// The functions in this file build the requests of types.go. Those of other requests are beside
// their types.

func parsePut(p *parsed) (Request, error) {
	p.Query.Value = p.tuple[2]
	return Put{Target: p.Target, Query: p.Query, Rev: p.Rev, Created: p.Created, Ties: p.Ties, Since: p.Since,
		Encoding: p.encoding}, nil
}

// parseRead returns the function that builds the Get of a field.
func parseRead(field Field) func(*parsed) (Request, error) {
	return func(p *parsed) (Request, error) {
		return Get{Target: p.Target, Query: p.Query, Field: field, Rev: p.Rev, Marked: p.Marked, Ties: p.Ties,
			Since: p.Since, Default: p.Default, HasDefault: p.HasDefault, Encoding: p.encoding}, nil
	}
}

func parseRelease(p *parsed) (Request, error) {
	held, err := p.revArgument()
	return Release{p.Target, p.Query, held}, err
}

func parseTimeLeft(p *parsed) (Request, error) {
	held, err := p.revArgument()
	return TimeLeft{p.Target, p.Query, held}, err
}

func parseKeys(p *parsed) (Request, error) {
	return Keys{Target: p.Target, Some: p.Some, Sorted: p.Sorted, StartAfter: p.StartAfter,
		Paged: p.Paged, After: p.After, Limit: p.Limit,
		Entries: p.Entries, NoValue: p.Query.WithoutValue, Ties: p.Ties, Since: p.Since, Encoding: p.encoding}, nil
}

func parseEmpty(p *parsed) (Request, error) { return Empty{p.Target, p.Generation}, nil }
func parseInfo(p *parsed) (Request, error)  { return Info{p.Target, p.Query.Key}, nil }

// parseTarget builds a request that has nothing but a Target.
func parseTarget[R interface {
	~struct{ Target }
	Request
}](p *parsed) (Request, error) {
	return R{p.Target}, nil
}

func parseDeclareEmptiable(p *parsed) (Request, error) {
	p.Unstarted = true
	return DeclareEmptiable{p.Target}, nil
}

func parseRaiseTokens(p *parsed) (Request, error) {
	token, err := p.tokenArgument()
	return RaiseTokens{p.Target, token}, err
}

func parsePromiseTokens(p *parsed) (Request, error) {
	token, err := p.tokenArgument()
	return PromiseTokens{p.Target, token}, err
}

// tokenArgument returns the fencing token that is the first argument.
func (p *parsed) tokenArgument() (uint64, error) {
	token, isInteger := Integer(p.tuple[1])
	if !isInteger || token < 0 || token > driver.MaxTokenFloor {
		return 0, bad("%s takes a fencing token from 0 to %d, got %s", p.signature.name, int64(driver.MaxTokenFloor), show(p.tuple[1]))
	}
	return uint64(token), nil
}
