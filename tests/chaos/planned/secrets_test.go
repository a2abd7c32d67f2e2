//go:build linux

package planned

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/stretchr/testify/require"

	"github.com/paxoskv/paxoskv/tests/support/certs"
)

// The files with secrets, which all nodes and commands share.
const (
	accessFile = "access.txt"
	// certificateFile also has the key, so that one rename replaces both.
	certificateFile = "cert.pem"
	authorityFile   = "ca.pem"
	erlangTLSFile   = "dist.conf"
)

// secrets are the current cookies, token and certificates.
type secrets struct {
	// nodeCookie and formerCookie are for the next start of a store node.
	nodeCookie, formerCookie string
	// commands is held for reading by each running command, and guards clientCookie.
	commands     sync.RWMutex
	clientCookie string

	token atomic.Pointer[token]
	// authority is the PEM of the CA that has issued the certificate.
	authority string
}

// token is a line of the access file.
type token struct {
	secret, line string
	// current is canceled when the clients must switch to the next token. They hold inUse for
	// reading during a request.
	current context.Context
	retire  context.CancelFunc
	inUse   sync.RWMutex
}

func (w *world) createSecrets() {
	w.nodeCookie = rand.Text()
	w.clientCookie = w.nodeCookie
	w.token.Store(w.newToken())
	w.write(accessFile, w.token.Load().line)

	var certificate string
	w.authority, certificate = w.newAuthority()
	w.write(authorityFile, w.authority)
	w.write(certificateFile, certificate)
	common := fmt.Sprintf("{certfile, %[1]q}, {keyfile, %[1]q}, {cacertfile, %q}, {verify, verify_peer}, "+
		"{versions, ['tlsv1.3']}", filepath.Join(w.dir, certificateFile), filepath.Join(w.dir, authorityFile))
	w.write(erlangTLSFile, fmt.Sprintf("[{server, [%[1]s, {fail_if_no_peer_cert, true}]}, {client, [%[1]s]}].", common))
}

func (w *world) tlsFlags() []string {
	certificate := filepath.Join(w.dir, certificateFile)
	return []string{"--tls-cert", certificate, "--tls-key", certificate, "--tls-ca", filepath.Join(w.dir, authorityFile)}
}

func (w *world) newToken() *token {
	line, printed, err := w.runProgram("", "token", "clients", "write:*/*")
	require.NoError(w.t, err)
	words := strings.Fields(printed)
	t := &token{secret: words[len(words)-1], line: line}
	t.current, t.retire = context.WithCancel(context.Background())
	return t
}

// rotateToken adds a second line with the same name, and removes the first when it is unused.
func (w *world) rotateToken() {
	old, next := w.token.Load(), w.newToken()
	w.write(accessFile, old.line+next.line)
	w.awaitTokenStatus(next, http.StatusOK)
	w.token.Store(next)
	old.retire()
	old.inUse.Lock()
	w.write(accessFile, next.line)
	old.inUse.Unlock()
	w.awaitTokenStatus(old, http.StatusUnauthorized)
}

func (w *world) awaitTokenStatus(t *token, status int) {
	for _, n := range w.stores() {
		w.await(func() string {
			if got := w.probe(n, "/v1/cluster", t); got != status {
				return fmt.Sprintf("%s responds to a token with %d instead of %d", n.name, got, status)
			}
			return ""
		})
	}
}

// rotateCookie takes the three steps of the manual.
func (w *world) rotateCookie() {
	w.formerCookie, w.nodeCookie = w.nodeCookie, rand.Text()
	w.restart(w.stores())

	w.commands.Lock()
	w.clientCookie = w.nodeCookie
	w.commands.Unlock()
	w.tell(w.withRole(erlang), "cookie", w.clientCookie)

	w.formerCookie = ""
	w.restart(w.stores())
}

// rotateCertificates replaces the CA, which includes a renewal. A restart then shows that all
// others accept new connections.
func (w *world) rotateCertificates() {
	authority, certificate := w.newAuthority()
	w.write(authorityFile, w.authority+authority)
	w.reloadCertificates()
	w.write(certificateFile, certificate)
	w.reloadCertificates()
	w.write(authorityFile, authority)
	w.reloadCertificates()
	w.authority = authority
	w.restart(w.withRole(erlang)[:1])
}

// reloadCertificates completes a step: it waits for the commands that have read the former files.
func (w *world) reloadCertificates() {
	w.commands.Lock()
	defer w.commands.Unlock()
	w.tell(w.withRole(erlang), "certificates")
}

// newAuthority returns a new CA and a certificate of it with its key, both in PEM.
func (w *world) newAuthority() (authority, certificate string) {
	ca := certs.New(w.t)
	dir := ca.Issue(w.t.TempDir(), ca)
	read := func(name string) string {
		text, err := os.ReadFile(filepath.Join(dir, name))
		require.NoError(w.t, err)
		return string(text)
	}
	return read("ca.pem"), read("cert.pem") + read("key.pem")
}
