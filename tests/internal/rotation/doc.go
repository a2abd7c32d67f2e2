// Package rotation has the tests of .ci/rotation, which decides what a run of CI omits.
package rotation
