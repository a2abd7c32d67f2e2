package request

import (
	"errors"
	"slices"
	"strings"
)

// Several requests and options were released without a capability, so only the text of a
// bad_request shows that a node lacks them. These are the texts of the nodes up to release 0.4.
//
// Do not add to this file: a new request or option needs a capability, which Call.Capability
// returns.

// missingFeature describes what the version of the node lacks, or returns "" if f has another
// cause.
func (f *Failure) missingFeature() string {
	switch {
	case f.lacksCommits:
		return "has no transactions; upgrade it"
	case LacksTTL(f):
		return "has no TTL; upgrade it, or give a time"
	case rejectedWith(f, "unknown option {on_loss,"):
		return "does not report the loss of names; upgrade it"
	case rejectedWith(f, "unknown option sorted"):
		return "cannot list keys in order; upgrade it"
	case LacksPrefixWatch(f):
		return "cannot watch a prefix; upgrade it, or watch all keys"
	case Unsupported(f) && (strings.Contains(f.Text, "got {set,") || strings.Contains(f.Text, "got {delete_prefix,")):
		return "cannot change keys without a rev; upgrade it"
	}
	return ""
}

// Unsupported reports whether err is a node's rejection of a request or an option of release 0.4 or
// earlier that its version lacks.
func Unsupported(err error) bool { return rejectedWith(err, "unknown option", "expected {put") }

// LacksPaging reports whether err is the reply of a node of release 0.1 to OptPage.
func LacksPaging(err error) bool { return rejectedWith(err, "unknown option {page,") }

// LacksPagedDeletion reports whether err is the reply of a node of release 0.4 or 0.5 to a
// DeletePrefixCall with OptPage.
func LacksPagedDeletion(err error) bool { return rejectedWith(err, "delete_prefix has no option page") }

// LacksPrefixWatch reports whether err is the reply of a node up to release 0.3 to a
// WatchPrefixCall.
func LacksPrefixWatch(err error) bool {
	f, ok := errors.AsType[*Failure](err)
	return ok && Unsupported(f) && strings.Contains(f.Text, "got {watch_prefix,")
}

// LacksTTL reports whether err is the reply of a node up to release 0.3 to a request with a TTL.
// Such a node also rejects the window that fences a renewal with a TTL.
func LacksTTL(err error) bool {
	return rejectedWith(err, "unknown option {ttl_ms,", "renew has no option window",
		"renew takes a system time in milliseconds, got {ttl_ms,")
}

// rejectedWith reports whether err is a bad_request whose text has one of the prefixes. Nothing
// else in a reply shows what a node lacks.
func rejectedWith(err error, prefixes ...string) bool {
	f, ok := errors.AsType[*Failure](err)
	return ok && f.Reason == "bad_request" &&
		slices.ContainsFunc(prefixes, func(prefix string) bool { return strings.HasPrefix(f.Text, prefix) })
}
