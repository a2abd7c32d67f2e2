// Package base groups helpers without knowledge of Paxos or of buckets: errors and log messages
// (status), extensions of ergo (ergoext), data structures (containers), the conversion and printing
// of terms (typed, termfmt), TLS files, cookies and files that grant access (mtls, cookie, reload),
// and small wrappers of the operating system (neterr, progname, sleep).
//
// These packages import no other group.
package base
