// Package releases tests the rolling upgrade from the last release, that its flags, routes, metrics
// and clients still work, and that the backups and data directories of all releases open whole.
package releases
