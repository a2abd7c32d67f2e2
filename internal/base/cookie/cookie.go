// Package cookie reads and creates the user's Erlang cookie, the shared secret of a cluster. It
// looks where Erlang does: for .erlang.cookie in the home directory, and then in the erlang
// subdirectory of the user's configuration directory.
package cookie

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"strings"
)

const (
	fileName = ".erlang.cookie"
	maxSize  = 255 // A cookie is an atom, which has at most 255 characters.
)

// Errors of Read and Check, for errors.Is. Erlang rejects the same files.
var (
	// ErrNoHome is returned if the home directory is not known.
	ErrNoHome = errors.New("no home directory for the cookie file; set the cookie explicitly")
	// ErrNotRegular is returned for a cookie file that is a directory or a device.
	ErrNotRegular = errors.New("the cookie file is not a regular file")
	// ErrNotPrivate is returned for a cookie file that others may read or write.
	ErrNotPrivate = errors.New("the cookie file must be accessible by its owner only (run chmod 400)")
	// ErrBadCookie is returned for an empty or too long cookie, or one that is
	// not printable ASCII.
	ErrBadCookie = errors.New("a cookie is 1 to 255 printable ASCII characters")
)

// Default returns the cookie of the user who runs this process. If there is no cookie
// file, it creates one in the home directory.
func Default() (string, error) {
	home, err := os.UserHomeDir()
	if err != nil {
		return "", fmt.Errorf("%w: %w", ErrNoHome, err)
	}
	config, err := os.UserConfigDir()
	if err != nil {
		config = ""
	}
	return Find(home, config)
}

// Find returns the cookie from the home directory or, failing that, from the configuration
// directory, which may be "". If neither has a cookie file, it creates one in home.
func Find(home, config string) (string, error) {
	path := filepath.Join(home, fileName)
	cookie, err := Read(path)
	if !errors.Is(err, fs.ErrNotExist) {
		return cookie, err
	}
	if config != "" {
		cookie, err := Read(filepath.Join(config, "erlang", fileName))
		if !errors.Is(err, fs.ErrNotExist) {
			return cookie, err
		}
	}
	if err := create(path); err != nil {
		return "", err
	}
	return Read(path)
}

// Read returns the cookie in a file, if Erlang would accept the file.
func Read(path string) (string, error) {
	info, err := os.Stat(path)
	if err != nil {
		return "", fmt.Errorf("cookie: %w", err)
	}
	if !info.Mode().IsRegular() {
		return "", fmt.Errorf("cookie: %s: %w", path, ErrNotRegular)
	}
	if info.Mode().Perm()&0o077 != 0 && runtime.GOOS != "windows" {
		return "", fmt.Errorf("cookie: %s: %w", path, ErrNotPrivate)
	}
	data, err := os.ReadFile(path)
	if err != nil {
		return "", fmt.Errorf("cookie: %w", err)
	}
	cookie := Line(string(data))
	if err := Check(cookie); err != nil {
		return "", fmt.Errorf("%s: %w", path, err)
	}
	return cookie, nil
}

// Line strips a trailing line break from text, with any line breaks and spaces after it. Spaces
// before the break remain part of the cookie, as in Erlang (check_cookie in module auth).
func Line(text string) string {
	if end := strings.IndexAny(text, "\r\n"); end >= 0 && strings.Trim(text[end:], "\r\n ") == "" {
		return text[:end]
	}
	return text
}

// Check returns ErrBadCookie unless cookie is 1 to 255 printable ASCII characters. Spaces count as
// part of the cookie.
func Check(cookie string) error {
	for i, r := range []rune(cookie) {
		if r < ' ' || r > '~' {
			return fmt.Errorf("cookie: %w, and character %d is %U: store only the cookie, as plain text", ErrBadCookie, i+1, r)
		}
	}
	if cookie == "" || len(cookie) > maxSize {
		return fmt.Errorf("cookie: %w", ErrBadCookie)
	}
	return nil
}

// Warning returns a warning if cookie starts or ends with whitespace or a quote, and "" otherwise.
// Such characters are usually accidental, and peers whose cookie lacks them reject the node.
func Warning(cookie string) string {
	odd := func(r rune) bool { return r <= ' ' || r == '"' || r == '\'' }
	if strings.TrimFunc(cookie, odd) == cookie {
		return ""
	}
	return "the cookie begins or ends with whitespace or a quote, which counts as part of it and is easily lost; keep it on all nodes or remove it on all"
}

// create creates the cookie file, unless another process does so first. It links a complete
// temporary file into place, so that nodes that start together all read the same cookie.
func create(path string) error {
	temporary := path + "." + rand.Text()
	if err := write(temporary); err != nil {
		return err
	}
	defer os.Remove(temporary)
	err := os.Link(temporary, path)
	if err != nil && !errors.Is(err, fs.ErrExist) {
		// The file system has no hard links. A concurrent reader may then find the file empty, and
		// fails with ErrBadCookie.
		err = write(path)
	}
	if errors.Is(err, fs.ErrExist) {
		return nil
	}
	return err
}

// write creates a file with a random cookie, readable only by its owner.
func write(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o400)
	if err != nil {
		return fmt.Errorf("cookie: %w", err)
	}
	_, err = f.WriteString(rand.Text())
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return errors.Join(fmt.Errorf("cookie: %w", err), os.Remove(path))
	}
	return nil
}
