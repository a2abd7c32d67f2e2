// Package typed parses user input leniently: sizes, durations, times, lists, booleans, and text
// files with a byte-order mark or in UTF-16.
package typed
