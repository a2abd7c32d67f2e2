// Package packfs is a file system that packs files into a host file when their directory cannot
// take them. A store therefore needs only write access to one open file: its program may drop its
// privileges, its directory may be read-only, and it may have few file descriptors.
//
// The other files are those of the outer file system. A packed file hides an outer one of its name.
//
// # Format
//
// The host keeps its own content at its beginning, and gives up some sectors of it for copies of
// the root. The root locates two copies of the table, which has the name and the extents of each
// packed file (table.go). So a bad sector costs no file but its own. The host of a directory that
// has always taken its files is never written.
//
// # Crashes
//
// Each change of the table is durable when its call returns (commit.go):
//
//  1. Write zeros to any new extents, and the table to the place that the root does not refer to.
//  2. Sync, write the root, each copy of which is atomic, and sync.
//  3. Return the ranges that neither the table nor the host needs to the outer file system.
//
// Packed files share the syncs of the host, and so their errors. A caller must therefore sync a
// file before it changes another one.
package packfs
