package bucket

const MaxBackups = maxBackups

// ExpireBackups lets the idle time of the waiting backups pass.
func ExpireBackups(s *Store) {
	all := Shared[backups](s)
	all.mu.Lock()
	defer all.mu.Unlock()
	for _, r := range all.waiting {
		r.idle.Reset(0)
	}
}
