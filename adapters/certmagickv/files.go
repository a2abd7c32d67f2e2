package certmagickv

import (
	"context"
	"errors"
	"io/fs"
	"path"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/caddyserver/certmagic"
	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv"
)

// clusterFiles stores each file under a mutable key. A directory has no key: it exists while it
// contains a file.
type clusterFiles struct {
	kv *paxoskv.Store

	mu sync.Mutex
	// indexWatch is nil before the first walk; see keepIndex.
	indexWatch <-chan paxoskv.Event
}

// file is the value of a file's key. The names of its fields are part of the stored format.
type file struct {
	// Modified is in nanoseconds since the Unix epoch, on the clock of the writer.
	Modified int64
	Content  []byte
}

// keyOf returns {certmagic_file, Component...}, so that the key of a directory is a prefix of the
// keys of its files.
func keyOf(name string) etf.Tuple {
	key := etf.Tuple{etf.Atom("certmagic_file")}
	for component := range strings.SplitSeq(path.Clean("/"+name), "/") {
		if component != "" {
			key = append(key, []byte(component))
		}
	}
	return key
}

func isRoot(name string) bool { return len(keyOf(name)) == 1 }

// pathError wraps err, which may be nil. A missing key is exactly fs.ErrNotExist, so os.IsNotExist
// recognizes it too.
func pathError(op, name string, err error) error {
	switch {
	case err == nil:
		return nil
	case errors.Is(err, paxoskv.ErrNotFound):
		err = fs.ErrNotExist
	}
	return &fs.PathError{Op: op, Path: name, Err: err}
}

func (c *clusterFiles) Store(ctx context.Context, name string, content []byte) error {
	if isRoot(name) {
		return pathError("store", name, fs.ErrInvalid)
	}
	err := request(ctx, c.kv, func(ctx context.Context) error {
		_, err := c.kv.Update(ctx, keyOf(name), func(paxoskv.Entry) (any, error) {
			return file{Modified: time.Now().UnixNano(), Content: content}, nil
		})
		return err
	})
	return pathError("store", name, err)
}

func (c *clusterFiles) Load(ctx context.Context, name string) ([]byte, error) {
	f, err := c.get(ctx, name)
	return f.Content, pathError("load", name, err)
}

func (c *clusterFiles) get(ctx context.Context, name string) (f file, err error) {
	err = read(ctx, c.kv, func(ctx context.Context) (err error) {
		f, err = paxoskv.As[file](c.kv.Get(ctx, keyOf(name)))
		return err
	})
	return f, err
}

func (c *clusterFiles) Delete(ctx context.Context, name string) error {
	var found []paxoskv.Entry
	err := c.walk(ctx, name, func(e paxoskv.Entry) error {
		found = append(found, paxoskv.Entry{Key: e.Key, Rev: e.Rev})
		return nil
	})
	for i := 0; i < len(found) && err == nil; i++ {
		err = request(ctx, c.kv, func(ctx context.Context) error { return c.deleteFile(ctx, found[i]) })
	}
	return pathError("delete", name, ignoreNotFound(err))
}

// deleteFile deletes e, or the entry that has replaced it.
func (c *clusterFiles) deleteFile(ctx context.Context, e paxoskv.Entry) error {
	err := c.kv.Delete(ctx, e)
	for errors.Is(err, paxoskv.ErrChanged) {
		if e, err = c.kv.Get(ctx, e.Key); err == nil {
			err = c.kv.Delete(ctx, e)
		}
	}
	return ignoreNotFound(err)
}

func ignoreNotFound(err error) error {
	if errors.Is(err, paxoskv.ErrNotFound) {
		return nil
	}
	return err
}

// Exists returns false after any error, as certmagic.Storage specifies.
func (c *clusterFiles) Exists(ctx context.Context, name string) bool {
	_, err := c.Stat(ctx, name)
	return err == nil
}

// List returns the names in the order of certmagic.FileStorage: sorted by component, each directory
// before its contents.
func (c *clusterFiles) List(ctx context.Context, dir string, recursive bool) ([]string, error) {
	depth := len(keyOf(dir))
	var below [][]string
	err := c.walk(ctx, dir, func(e paxoskv.Entry) error {
		key, _ := e.Key.(etf.Tuple)
		var components []string
		for i := depth; i < len(key) && (recursive || i == depth); i++ {
			component, _ := key[i].([]byte)
			components = append(components, string(component))
			below = append(below, slices.Clone(components))
		}
		return nil
	})
	if err != nil {
		return nil, pathError("list", dir, err)
	}
	slices.SortFunc(below, slices.Compare)
	var names []string
	for _, components := range slices.CompactFunc(below, slices.Equal) {
		names = append(names, path.Join(dir, path.Join(components...)))
	}
	return names, nil
}

// Stat gives a directory the modification time of its newest file, by which certmagic selects the
// latest account.
func (c *clusterFiles) Stat(ctx context.Context, name string) (certmagic.KeyInfo, error) {
	f, err := c.get(ctx, name)
	isFile := err == nil
	if errors.Is(err, paxoskv.ErrNotFound) {
		err = c.walk(ctx, name, func(e paxoskv.Entry) error {
			below, err := paxoskv.As[file](e, nil)
			f.Modified = max(f.Modified, below.Modified)
			return err
		})
	}
	if err != nil {
		return certmagic.KeyInfo{}, pathError("stat", name, err)
	}
	return certmagic.KeyInfo{Key: name, Modified: time.Unix(0, f.Modified), Size: int64(len(f.Content)), IsTerminal: isFile}, nil
}
