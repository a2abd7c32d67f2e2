// Package scripts has the tests of the scripts in .ci that decide what a run omits, and whether the
// changelog names each break of the API.
package scripts
