// Package bucket implements the requests on a bucket: put, get, swap, list, watch and empty. The Go API, the
// gen_servers and the HTTP server translate their requests into calls of this package.
package bucket
