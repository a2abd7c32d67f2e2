// Package layout contains only tests. They read the sources of the repository, and check the order
// of imports, the purity of the core, the public API and the rules of style.
package layout
