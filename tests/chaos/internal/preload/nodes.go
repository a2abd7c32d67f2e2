package preload

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/paxoskv/paxoskv/tests/support/expect"
)

// metricsTimeout is short, so that a paused node does not delay the samples of the others.
const metricsTimeout = 2 * time.Second

// Node is the HTTP server of a store node.
type Node struct {
	Name, Address string
	// Token is an access token with all rights.
	Token  string
	Client *http.Client
}

// Send sends "METHOD TARGET", and returns the body of the response. Any status but a success and
// the expected ones is an error.
func (n Node) Send(timeout time.Duration, line, body string, expected ...int) (string, error) {
	status, text, err := n.request(timeout, line, body)
	if err == nil && status >= http.StatusMultipleChoices && !slices.Contains(expected, status) {
		err = fmt.Errorf("status %d for %s on %s: %s", status, line, n.Name, text)
	}
	return text, err
}

func (n Node) request(timeout time.Duration, line, body string) (status int, text string, _ error) {
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	method, target, _ := strings.Cut(line, " ")
	request, err := http.NewRequestWithContext(ctx, method, "http://"+n.Address+target, strings.NewReader(body))
	if err != nil {
		return 0, "", err
	}
	request.Header.Set("Authorization", "Bearer "+n.Token)
	r, err := n.Client.Do(request)
	if err != nil {
		return 0, "", fmt.Errorf("no response from %s: %w", n.Name, err)
	}
	defer r.Body.Close()
	content, err := io.ReadAll(r.Body)
	return r.StatusCode, string(content), err
}

// stored returns the checksums of the preloaded keys in the node's own acceptor.
func (n Node) stored() (checksums map[string]uint32, _ error) {
	text, err := n.Send(expect.Timeout, "GET /stored/"+Bucket, "")
	if err == nil {
		err = json.Unmarshal([]byte(text), &checksums)
	}
	return checksums, err
}

// sample has some metrics of a node.
type sample struct{ hasQuorum, hasSeat, size, slotsBehind, copiedBytes int }

// isCaughtUp requires a quorum, because a node cannot compare its data before it has connected.
func (s sample) isCaughtUp() bool { return s.hasQuorum == 1 && s.slotsBehind == 0 }

func (n Node) sample() (s sample, _ error) {
	err := n.ReadMetrics(map[string]*int{"paxoskv_has_quorum": &s.hasQuorum, "paxoskv_has_seat": &s.hasSeat,
		"paxoskv_cluster_size": &s.size, "paxoskv_slots_behind": &s.slotsBehind, "paxoskv_copied_bytes_total": &s.copiedBytes})
	return s, err
}

// ReadMetrics stores the values of some metrics without labels in fields, which are by name.
func (n Node) ReadMetrics(fields map[string]*int) error {
	query := make(url.Values)
	for name := range fields {
		query.Add("name[]", name)
	}
	text, err := n.Send(metricsTimeout, "GET /metrics?"+query.Encode(), "")
	if err != nil {
		return err
	}
	for name, field := range fields {
		_, rest, _ := strings.Cut(text, "\n"+name+" ")
		number, _, _ := strings.Cut(rest, "\n")
		value, err := strconv.ParseFloat(number, 64)
		if err != nil {
			return fmt.Errorf("the metric %s of %s: %w", name, n.Name, err)
		}
		*field = int(value)
	}
	return nil
}
