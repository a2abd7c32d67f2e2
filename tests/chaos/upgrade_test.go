//go:build linux

package chaos

// upgradeAll replaces the nodes of the last release one at a time, while the clients run.
func (w *world) upgradeAll() {
	for _, i := range w.random.Perm(len(w.hosts)) {
		h := w.hosts[i]
		restart := w.kill("kill", []*host{h})
		h.program = ""
		restart()
		w.waitSeats()
		w.seeVotes()
	}
}
