//go:build linux

package planned

import "github.com/paxoskv/paxoskv/tests/chaos/internal/preload"

// dataNodes returns the running store nodes, including those that are not ready.
func (w *world) dataNodes() (nodes []preload.Node) {
	for _, n := range w.stores() {
		nodes = append(nodes, preload.Node{Name: n.name, Address: n.httpAddress(), Token: w.token.Load().secret, Client: w.http})
	}
	return nodes
}

// changeData starts the client that overwrites and deletes preloaded keys.
func (w *world) changeData() {
	w.repeat(httpClient, "preloaded keys", w.data.ChangePause(*runTime), func() error {
		return w.data.ChangeNext(func(line, body string, expected ...int) error {
			_, err := w.send(line, body, expected...)
			return err
		})
	})
}
