package sim

import "math/rand/v2"

// drawGrowth returns a schedule of another profile that starts with one member, and in which spares
// join and resizes are requested often.
func drawGrowth(seed uint64, r *rand.Rand) Options {
	o := Draw([...]Profile{Main, Seats, Merges, Disk, Recovery, Swaps, Holders, Holders}[seed%8], seed)
	o.Grows, o.Size, o.Spares = true, 1, 2+r.IntN(2)
	o.Faults[faultJoin], o.Faults[faultResize] = 12, 16
	return o
}
