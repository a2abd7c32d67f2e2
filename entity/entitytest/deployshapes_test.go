package entitytest_test

import (
	"strconv"

	"github.com/paxoskv/paxoskv/entity"
)

// This file has the shapes between which deploy_test.go changes a state and an argument.

// values is what a struct means, whatever its shape. The ID is 0 in some runs.
type values struct{ ID, Amount, Fee, Tip int }

func (v values) plus(other values) values {
	return values{v.ID, v.Amount + other.Amount, v.Fee + other.Fee, v.Tip + other.Tip}
}

// shape is one way to declare the struct. with omits the values that it has no field for.
type shape[P any] interface {
	values() values
	with(values) P
}

type (
	original struct{ ID, Amount, Fee int }
	added    struct{ ID, Amount, Fee, Tip int }
	renamed  struct{ ID, Total, Fee int }
	retyped  struct {
		ID, Fee int
		Amount  string
	}
	moved struct {
		ID, Fee int
		Money   struct{ Amount int }
	}
	dropped struct{ ID, Amount int }
)

func (p original) values() values { return values{p.ID, p.Amount, p.Fee, 0} }
func (p added) values() values    { return values(p) }
func (p renamed) values() values  { return values{p.ID, p.Total, p.Fee, 0} }
func (p moved) values() values    { return values{p.ID, p.Money.Amount, p.Fee, 0} }
func (p dropped) values() values  { return values{p.ID, p.Amount, 0, 0} }

func (p retyped) values() values {
	amount, _ := strconv.Atoi(p.Amount) // the zero value means 0
	return values{p.ID, amount, p.Fee, 0}
}

func (original) with(v values) original { return original{v.ID, v.Amount, v.Fee} }
func (added) with(v values) added       { return added(v) }
func (renamed) with(v values) renamed   { return renamed{v.ID, v.Amount, v.Fee} }
func (retyped) with(v values) retyped   { return retyped{v.ID, v.Fee, strconv.Itoa(v.Amount)} }
func (moved) with(v values) moved       { return moved{v.ID, v.Fee, struct{ Amount int }{v.Amount}} }
func (dropped) with(v values) dropped   { return dropped{v.ID, v.Amount} }

func shaped[P shape[P]](v values) (p P) { return p.with(v) }

// visible returns the values that a P has fields for.
func visible[P shape[P]](v values) values { return shaped[P](v).values() }

// book is the state. It has the struct in a field, a slice and a map.
type book[P any] struct {
	// Saves counts the saves, and so selects the model of this state.
	Saves int
	// DropsFee and DropsTip are set by the migrations that drop those values on purpose.
	DropsFee, DropsTip bool
	Sum                P
	Open               []P
	Closed             map[int]P
}

func convert[From, To any](b book[From], f func(From) To) book[To] {
	next := book[To]{Saves: b.Saves, DropsFee: b.DropsFee, DropsTip: b.DropsTip, Sum: f(b.Sum), Closed: map[int]To{}}
	for _, p := range b.Open {
		next.Open = append(next.Open, f(p))
	}
	for key, p := range b.Closed {
		next.Closed[key] = f(p)
	}
	return next
}

func migration[Old shape[Old], New shape[New]]() entity.Migration {
	return entity.Migrate(func(old book[Old]) (book[New], error) {
		next := convert(old, func(p Old) New { return shaped[New](p.values()) })
		had, has := visible[Old](values{Fee: 1, Tip: 1}), visible[New](values{Fee: 1, Tip: 1})
		next.DropsFee, next.DropsTip = old.DropsFee || had.Fee > has.Fee, old.DropsTip || had.Tip > has.Tip
		return next, nil
	})
}

// variant is what depends on the type of a shape.
type variant struct {
	// migrations has the migration from each shape to this one.
	migrations []entity.Migration
	build      func(*deployRun, entity.Kind) program
}

func variantOf[P shape[P]]() variant {
	return variant{build: build[P], migrations: []entity.Migration{
		migration[original, P](), migration[added, P](), migration[renamed, P](),
		migration[retyped, P](), migration[moved, P](), migration[dropped, P](),
	}}
}

var variants = []variant{
	variantOf[original](), variantOf[added](), variantOf[renamed](),
	variantOf[retyped](), variantOf[moved](), variantOf[dropped](),
}
