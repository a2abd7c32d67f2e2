package status

// Room is the Capacity of a node as its report has it. Release 0.5 and earlier report none.
type Room struct {
	Stored int64 `etf:"stored" json:"stored"`
	// Resources has those of "stored", "disk" and "memory" that have a limit, in bytes.
	Resources  []Fill `etf:"resources" json:"resources"`
	NearlyFull bool   `etf:"nearly_full" json:"nearly_full"`
	Full       bool   `etf:"full" json:"full"`
	Cause      string `etf:"cause" json:"cause"`
	Refusing   bool   `etf:"refusing" json:"refusing"`
	Refusals   uint64 `etf:"refusals" json:"refusals"`
}

// RoomOf converts a Capacity.
func RoomOf(c Capacity) Room {
	r := Room{Stored: c.Stored, NearlyFull: c.NearlyFull, Full: c.Full, Cause: c.Cause, Refusing: c.Refusing, Refusals: c.Refusals}
	add := func(name string, u Usage) {
		if u.Limit > 0 {
			r.Resources = append(r.Resources, Fill{Name: name, Used: u.Used, Most: u.Limit})
		}
	}
	add("stored", c.Quota)
	add("disk", c.Disk)
	add("memory", c.Memory)
	return r
}

// Scarcest returns the resource that Cause names, and whether the report has it.
func (r *Room) Scarcest() (Fill, bool) {
	return first(r.Resources, func(f Fill) bool { return f.Name == r.Cause })
}
