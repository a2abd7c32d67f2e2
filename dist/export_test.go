package dist

// DelayRegistrations keeps ergo from registering connections in this process until resume is
// called.
func DelayRegistrations() (resume func()) {
	ergoMu.Lock()
	return ergoMu.Unlock
}
