package mtls

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

// Load builds a TLS configuration from PEM files: this host's certificate, its private key, and the
// trusted CAs. Server and Client reread the files for each new connection, so certificates can be
// rotated without a restart. While the files are invalid, their last valid content stays in use.
func Load(cert, key, ca string) (*tls.Config, error) {
	return load(cert, key, source[caBundle]{paths: []string{ca}, parse: parseCABundle})
}

// LoadKeyPair is Load without CAs, for a server that requests no client certificate.
func LoadKeyPair(cert, key string) (*tls.Config, error) { return load(cert, key, source[caBundle]{}) }

func load(cert, key string, trusted source[caBundle]) (*tls.Config, error) {
	f := &files{own: source[tls.Certificate]{paths: []string{cert, key}, parse: parseKeyPair}, trusted: trusted}
	f.refresh()
	if err := f.now.Load().err; err != nil {
		return nil, err
	}
	f.first = f.now.Load()
	pool := f.first.trusted.pool
	return &tls.Config{Certificates: []tls.Certificate{f.first.own}, RootCAs: pool, ClientCAs: pool, ClientSessionCache: f}, nil
}

// files reloads the PEM files of a configuration. It is stored as the configuration's
// ClientSessionCache, so that it survives tls.Config.Clone. It caches no sessions.
type files struct {
	first *content
	now   atomic.Pointer[content]

	reading sync.Mutex
	own     source[tls.Certificate]
	trusted source[caBundle]
}

// Get implements tls.ClientSessionCache.
func (*files) Get(string) (*tls.ClientSessionState, bool) { return nil, false }

// Put implements tls.ClientSessionCache.
func (*files) Put(string, *tls.ClientSessionState) {}

// content is the last valid certificate and CAs, and the error of the latest reload, if it failed.
type content struct {
	own     tls.Certificate
	trusted caBundle
	err     error
}

// refresh rereads the files, unless another call is doing so. If a read hangs, as it may on a
// network file system, other callers continue with the current content.
func (f *files) refresh() {
	if !f.reading.TryLock() {
		return
	}
	defer f.reading.Unlock()
	own, trusted := f.own.refresh(), f.trusted.refresh()
	if own || trusted {
		f.now.Store(&content{f.own.good, f.trusted.good, errors.Join(f.own.err, f.trusted.err)})
	}
}

// Files rereads the files of c and returns a comparable value that changes whenever their content
// or error does. It returns nil if c was not made by Load.
func Files(c *tls.Config) any {
	f, loaded := c.ClientSessionCache.(*files)
	if !loaded {
		return nil
	}
	f.refresh()
	return f.now.Load()
}

// source is a value parsed from one or more files.
type source[T any] struct {
	paths []string
	parse func(texts [][]byte) (T, error)

	last [][]byte // the content at the last read
	good T        // the last valid value
	err  error    // the error of the last read
}

// refresh rereads the files and reports whether their content or error has changed.
func (s *source[T]) refresh() bool {
	texts := make([][]byte, len(s.paths))
	for i, path := range s.paths {
		text, err := os.ReadFile(path)
		if err != nil {
			changed := s.last != nil || s.err == nil || s.err.Error() != err.Error()
			s.last, s.err = nil, err
			return changed
		}
		texts[i] = text
	}
	if slices.EqualFunc(s.last, texts, bytes.Equal) {
		return false
	}
	s.last = texts
	made, err := s.parse(texts)
	if err != nil {
		s.err = fmt.Errorf("%s: %w", describePaths(s.paths), err)
		return true
	}
	s.good, s.err = made, nil
	return true
}

func describePaths(paths []string) string {
	if len(paths) == 2 {
		return "certificate " + paths[0] + " with key " + paths[1]
	}
	return "CA file " + paths[0]
}

func parseKeyPair(texts [][]byte) (tls.Certificate, error) {
	certificates, err := parseBlocks(texts[0])
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("certificate: %w", err)
	}
	key, err := parseBlocks(texts[1])
	if err != nil {
		return tls.Certificate{}, fmt.Errorf("key: %w", err)
	}
	if err := checkUnencrypted(key); err != nil {
		return tls.Certificate{}, err
	}
	return tls.X509KeyPair(encodeBlocks(certificates), encodeBlocks(key))
}

type caBundle struct {
	pool *x509.CertPool
	all  []*x509.Certificate
	// skipped describes the unusable entries of the file.
	skipped []string
}

func parseCABundle(texts [][]byte) (a caBundle, err error) {
	found, err := parseBlocks(texts[0])
	if err != nil {
		return a, err
	}
	a.pool = x509.NewCertPool()
	for _, b := range found {
		c, err := x509.ParseCertificate(b.Bytes)
		switch {
		case b.Type == "CERTIFICATE" && err == nil:
			a.pool.AddCert(c)
			a.all = append(a.all, c)
		case b.Type == "CERTIFICATE":
			a.skipped = append(a.skipped, fmt.Sprintf("line %d: %v", b.line, err))
		case strings.HasSuffix(b.Type, "CERTIFICATE"):
			a.skipped = append(a.skipped, fmt.Sprintf("line %d: block type is %s, expected CERTIFICATE", b.line, b.Type))
		}
	}
	if len(a.all) == 0 {
		return a, fmt.Errorf("no usable PEM certificate %s", a.skipped)
	}
	return a, nil
}

// current returns a copy of c in which the certificate and CAs from Load are replaced by the files'
// current content. Fields that the program has overwritten are kept.
func current(c *tls.Config) *tls.Config {
	c = c.Clone()
	f, loaded := c.ClientSessionCache.(*files)
	if !loaded {
		return c
	}
	f.refresh()
	now := f.now.Load()
	if c.RootCAs == f.first.trusted.pool {
		c.RootCAs = now.trusted.pool
	}
	if c.ClientCAs == f.first.trusted.pool {
		c.ClientCAs = now.trusted.pool
	}
	certificates := make([]tls.Certificate, len(c.Certificates))
	for i, certificate := range c.Certificates {
		if len(certificate.Certificate) > 0 && &certificate.Certificate[0] == &f.first.own.Certificate[0] {
			certificate = now.own
		}
		certificates[i] = certificate
	}
	c.Certificates = certificates
	return c
}
