// Package coord implements what is built on the keys of a bucket: locks, names, singletons, Once
// and Config. The Go API and the gen_servers translate their requests into calls of this package,
// so that each has one implementation.
//
// It uses only the operations of package bucket, and the driver's lock queue and reliances. So
// limits, emptiable buckets and tracing apply to it as to any other caller. Locks and names are
// both claims (claim.go).
package coord
