package sim

import "math/rand/v2"

// drawWide draws a schedule of another profile, with enough members for provisional votes. In half
// of the schedules those votes outlast merges and the rounds of other nodes.
func drawWide(seed uint64, r *rand.Rand) Options {
	bases := [...]Profile{Main, Main, Rounds, Churn, Fast, Fast, Seats, Seats, Merges, Merges, Disk, Recovery, Watches, Holders, Rollbacks,
		Tokens, Names, Swaps, Swaps, Renewals, Locks}
	o := Draw(bases[r.IntN(len(bases))], seed)
	o.Size, o.Provisional = [...]int{4, 4, 5, 5, 5, 5, 5, 7}[r.IntN(8)], true
	o.Uncommitted = r.IntN(2) == 0 && !o.Fair
	return o
}
