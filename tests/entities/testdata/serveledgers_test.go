package entities

// HostLedgers is added to this package in the releases that have keyed calls and messages.
func (s *Served) HostLedgers(a Arguments, _ *Results) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.g.host(a.Kind, options{actor: ledger, repeatable: true, alarms: a.Alarms, shutdown: a.Shutdown})
	return nil
}
