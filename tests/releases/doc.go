// Package releases tests rolling upgrades from each release, mixed clusters, and that released
// flags, routes, metrics and clients still work. How one feature behaves with older nodes is tested
// beside that feature.
package releases
