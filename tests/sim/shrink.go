package sim

import (
	"fmt"
	"runtime/debug"
)

// runSafely reports a panic of the core as a violation.
func runSafely(o Options) (stats Stats, v *Violation) {
	defer func() {
		if r := recover(); r != nil {
			v = &Violation{Rule: "panic", What: fmt.Sprintf("%v\n%s", r, debug.Stack())}
		}
	}()
	return Run(o, nil)
}

// Shrink returns a smaller schedule that violates the same rule, with fewer kinds of faults, fewer
// calls and keys, and a more reliable network.
func Shrink(o Options) Options {
	_, v := runSafely(o)
	if v == nil {
		return o
	}
	for again := true; again; {
		again = false
		for _, cut := range reductions(o) {
			if _, w := runSafely(cut); w != nil && w.Rule == v.Rule {
				o, again = cut, true
				break
			}
		}
	}
	return o
}

// reductions returns the variants of o in which one parameter is reduced.
func reductions(o Options) []Options {
	var cs []Options
	add := func(does bool, change func(*Options)) {
		if does {
			c := o
			change(&c)
			cs = append(cs, c)
		}
	}
	for k, n := range o.Faults {
		add(n > 0, func(c *Options) { c.Faults[k] = 0 })
	}
	add(o.Loss > 0, func(c *Options) { c.Loss = 0 })
	add(o.Duplicate > 0, func(c *Options) { c.Duplicate = 0 })
	add(o.Late > o.Delay, func(c *Options) { c.Late = c.Delay })
	add(o.Keys > 1, func(c *Options) { c.Keys-- })
	add(o.Clients > 1, func(c *Options) { c.Clients-- })
	add(o.Calls > 1, func(c *Options) { c.Calls-- })
	add(o.Transactors > 1, func(c *Options) { c.Transactors-- })
	add(o.PlainClients > 0, func(c *Options) { c.PlainClients-- })
	add(o.Spares > 0, func(c *Options) { c.Spares-- })
	add(o.Disks > 0, func(c *Options) { c.Disks = 0 })
	add(o.Watchers > 0, func(c *Options) { c.Watchers-- })
	add(o.Listers > 1, func(c *Options) { c.Listers-- })
	add(o.Surveys > 1, func(c *Options) { c.Surveys /= 2 })
	add(o.Damage.Records > 0, func(c *Options) { c.Damage.Records = 0 })
	add(o.Damage.States > 0, func(c *Options) { c.Damage.States = 0 })
	add(o.Tied > 0, func(c *Options) { c.Tied = 0 })
	add(o.Duration > 100, func(c *Options) { c.Duration = c.Duration * 3 / 4 })
	return cs
}
