//go:build !unix

package shell

import "golang.org/x/term"

// followSize sets the line editor's size once: this platform has no resize signal.
func followSize(fd int, t *term.Terminal) (stop func()) {
	if width, height, err := term.GetSize(fd); err == nil && width > 0 {
		_ = t.SetSize(width, height)
	}
	return func() {}
}
