package sim

// changes has every kind of change of membership.
var changes = []*change{
	{name: "fill", size: 3, members: "ab",
		finished: goal{members: "abc"}, undone: goal{members: "ab"}, newNodes: []string{"c"}, disks: "abc"},
	// The member has lost its disk, so that of another one would be the second.
	{name: "replace-restarted", size: 3, members: "abc", begin: loseDisk("c"),
		finished: goal{members: "abc"}, undone: goal{members: "ab"}, newNodes: []string{"c"}, disks: "c"},
	{name: "replace-disconnected", size: 3, members: "abc", spares: "d", begin: crash("c"),
		finished: goal{members: "abd"}, undone: goal{members: "abc"}, newNodes: []string{"d"}, disks: "abcd"},
	{name: "hand-over", size: 3, members: "abc", spares: "de", begin: stopCleanly("bc"),
		finished: goal{members: "ade"}, undone: goal{members: "abc"}, newNodes: []string{"d", "e"}, disks: "abcde"},
	// A cluster cannot shrink to one member, so the operator returns to two.
	{name: "grow-from-one", size: 1, members: "a", spares: "bc",
		finished: goal{members: "abc"}, undone: goal{members: "ab"}, newNodes: []string{"b", "c"}, disks: "abc"},
	{name: "grow-3-4", size: 3, members: "abc", spares: "d",
		finished: goal{members: "abcd"}, undone: goal{members: "abc"}, newNodes: []string{"d"}, disks: "abcd"},
	{name: "grow-3-5", size: 3, members: "abc", spares: "de",
		finished: goal{members: "abcde"}, undone: goal{members: "abc"}, newNodes: []string{"d", "e", "de"}, disks: "abcde"},
	{name: "shrink-5-3", size: 5, members: "abcde",
		finished: goal{members: "abc"}, undone: goal{members: "abcde"}, disks: "abcde"},
	{name: "shrink-3-2", size: 3, members: "abc",
		finished: goal{members: "ab"}, undone: goal{members: "abc"}, disks: "abc"},
	{name: "vacate", size: 3, members: "abc", room: roomPerTombstone, begin: crash("c"),
		finished: goal{members: "ab", vacated: 1}, undone: goal{members: "abc"}, disks: "abc"},
	{name: "vacate-two", size: 5, members: "abcde", room: roomPerTombstone, begin: crash("de"),
		finished: goal{members: "abc", vacated: 2}, undone: goal{members: "abcde"}, disks: "ad"},
	{name: "return", size: 3, members: "abc", room: roomPerTombstone, prepare: vacate("c"),
		finished: goal{members: "abc"}, undone: goal{members: "ab"}, newNodes: []string{"c"}, disks: "abc"},
	{name: "refill", size: 3, members: "abc", room: roomPerTombstone, prepare: vacate("c"),
		finished: goal{members: "abd"}, undone: goal{members: "abc"}, newNodes: []string{"d"}, disks: "abd"},
}

func vacate(name string) func(*operator) {
	return func(o *operator) { o.w.vacateSeat(o.w.hostOf(name)) }
}

func crash(names string) func(*operator) {
	return func(o *operator) {
		for _, name := range names {
			o.w.hostOf(string(name)).running.crash()
		}
	}
}

func loseDisk(name string) func(*operator) {
	return func(o *operator) {
		crash(name)(o)
		o.w.hostOf(name).wipe()
	}
}

func stopCleanly(names string) func(*operator) {
	return func(o *operator) {
		for _, name := range names {
			o.stop(o.w.hostOf(string(name)).running)
		}
	}
}
