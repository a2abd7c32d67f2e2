package web

// serveText registers the routes of the text interface, whose keys and values are binaries.
func (s *service) serveText(m router) {
	const reads = "GET, HEAD"
	m.Handle("GET /v1/kv/{key...}", s.route(serveTextGet, "bucket", "stale", "watch"))
	m.Handle("GET /v1/kv", s.route(serveTextList, "bucket", "prefix", "limit", "after", "values", "ties", "count", "timeout", "watch"))
	m.Handle("GET /v1/events", s.route(serveTextEvents, "bucket", "key", "prefix"))
	m.Handle("PUT /v1/kv/{key...}", s.writer(reads, s.route(serveTextSet, "bucket", "ttl", "session", "permanent", "timeout")))
	m.Handle("DELETE /v1/kv/{key...}", s.writer(reads, s.route(serveTextDelete, "bucket", "timeout")))
	m.Handle("DELETE /v1/kv", s.writer(reads, s.route(serveTextDeletePrefix, "bucket", "prefix", "timeout")))
	m.Handle("POST /v1/commit", s.writer("", s.route(serveCommit, "bucket", "terms", "timeout")))
	m.Handle("GET /v1/sessions", s.route(serveListSessions, "bucket", "token_name", "keys", "limit", "after", "timeout"))
	m.Handle("POST /v1/sessions", s.writer(reads, s.route(serveOpenSession, "bucket", "ttl", "timeout")))
	m.Handle("POST /v1/sessions/{id}/renew", s.writer("", s.route(serveRenewSession, "bucket", "timeout")))
	m.Handle("DELETE /v1/sessions/{id}", s.writer("", s.route(serveCloseSession, "bucket", "force", "timeout")))
	m.Handle("POST /v1/locks/{key...}", s.writer("", s.route(serveLock, "bucket", "session", "wait", "timeout")))
	m.Handle("DELETE /v1/locks/{key...}", s.writer("", s.route(serveUnlock, "bucket", "session", "token", "timeout")))
}
