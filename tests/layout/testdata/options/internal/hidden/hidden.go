// Package hidden is not public.
package hidden

type Options struct{ Untested int }
