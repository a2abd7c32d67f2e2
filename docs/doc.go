// Package docs contains no code. This directory is the manual, and tests/manual has its tests.
package docs
