package main

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strconv"
	"time"
)

// An httpAPI is one client of a store's HTTP interface. Each method sends one request, except for
// SetAll and LockAndUnlock.
type httpAPI interface {
	// Set creates the key or replaces its value.
	Set(key, value string) error
	// SetAll sets several keys in the fastest way, which need not be atomic.
	SetAll(values map[string]string) error
	// Get is a linearizable read of a key that has a value.
	Get(key string) (string, error)
	// Delete fails unless the key has a value.
	Delete(key string) error
	// OpenSession returns the ID of a session or a lease.
	OpenSession(ttl time.Duration) (string, error)
	CloseSession(session string) error
	// Renew restarts the TTL of a session, and fails if the session has ended.
	Renew(session string) error
	// SetInSession is Set of a key that ends with the session.
	SetInSession(session, key, value string) error
	// Lock acquires a lock, and returns its grant. The holder gets the same grant again.
	Lock(session, key string) (grant string, _ error)
	// LockAndUnlock sends two requests. The first one would wait in the lock's queue if the lock
	// were held.
	LockAndUnlock(session, key string) error
}

// An httpConnection is an HTTP/1.1 connection that is kept alive. It omits the goroutines and the
// pool of http.Client, whose CPU time the nodes would lack.
type httpConnection struct {
	conn net.Conn
	in   *bufio.Reader
	// header has the fields that every request carries, each with its line end.
	header string
	out    []byte
}

// dialHTTP returns a connection that closes when ctx is done.
func dialHTTP(ctx context.Context, address string) (*httpConnection, error) {
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	return &httpConnection{conn: conn, in: bufio.NewReader(conn), header: "Host: " + address + "\r\n"}, nil
}

// request returns the body of the response, or an error unless its status reports success.
func (c *httpConnection) request(method, target string, body []byte) ([]byte, error) {
	c.out = fmt.Appendf(c.out[:0], "%s %s HTTP/1.1\r\n%sContent-Length: %d\r\n\r\n%s", method, target, c.header, len(body), body)
	if _, err := c.conn.Write(c.out); err != nil {
		return nil, err
	}
	response, err := http.ReadResponse(c.in, nil)
	if err != nil {
		return nil, err
	}
	defer response.Body.Close()
	content, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s %s: %s: %s", method, target, response.Status, bytes.TrimSpace(content))
	}
	return content, err
}

// post decodes the JSON of the response into result.
func (c *httpConnection) post(target string, body []byte, result any) error {
	content, err := c.request(http.MethodPost, target, body)
	if err != nil {
		return err
	}
	return json.Unmarshal(content, result)
}

// writeToken is the bearer token that PaxosKV requires. etcd runs without authentication.
const writeToken = "the-write-token-of-the-benchmarks"

const authorization = "Authorization: Bearer " + writeToken + "\r\n"

// textAPI is a client of PaxosKV's text interface.
type textAPI struct{ *httpConnection }

func newTextAPI(c *httpConnection) httpAPI {
	c.header += authorization
	return textAPI{c}
}

func (a textAPI) Set(key, value string) error {
	_, err := a.request(http.MethodPut, "/v1/kv/"+key, []byte(value))
	return err
}

func (a textAPI) SetAll(values map[string]string) error {
	for key, value := range values {
		if err := a.Set(key, value); err != nil {
			return err
		}
	}
	return nil
}

func (a textAPI) Get(key string) (string, error) {
	value, err := a.request(http.MethodGet, "/v1/kv/"+key, nil)
	return string(value), err
}

func (a textAPI) Delete(key string) error {
	_, err := a.request(http.MethodDelete, "/v1/kv/"+key, nil)
	return err
}

func (a textAPI) OpenSession(ttl time.Duration) (string, error) {
	var session struct{ ID string }
	err := a.post("/v1/sessions?ttl="+ttl.String(), nil, &session)
	return session.ID, err
}

func (a textAPI) CloseSession(session string) error {
	_, err := a.request(http.MethodDelete, "/v1/sessions/"+session, nil)
	return err
}

func (a textAPI) Renew(session string) error {
	_, err := a.request(http.MethodPost, "/v1/sessions/"+session+"/renew", nil)
	return err
}

func (a textAPI) SetInSession(session, key, value string) error {
	return a.Set(key+"?session="+session, value)
}

func (a textAPI) Lock(session, key string) (string, error) {
	var grant struct{ Token uint64 }
	err := a.post("/v1/locks/"+key+"?session="+session+"&wait=30s", nil, &grant)
	return strconv.FormatUint(grant.Token, 10), err
}

// LockAndUnlock fails unless the first request has acquired the lock, because only the holder can
// unlock.
func (a textAPI) LockAndUnlock(session, key string) error {
	token, err := a.Lock(session, key)
	if err != nil {
		return err
	}
	_, err = a.request(http.MethodDelete, "/v1/locks/"+key+"?session="+session+"&token="+token, nil)
	return err
}

// gatewayAPI is a client of etcd's JSON gateway, in which keys and values are base64.
type gatewayAPI struct{ *httpConnection }

func newGatewayAPI(c *httpConnection) httpAPI { return gatewayAPI{c} }

// gatewayFields has the fields of the gateway's messages that the clients use.
type gatewayFields struct {
	Key   []byte `json:"key,omitempty"`
	Value []byte `json:"value,omitempty"`
	Name  []byte `json:"name,omitempty"`
	Lease string `json:"lease,omitempty"`
}

func (f gatewayFields) encode() []byte {
	body, _ := json.Marshal(f) // these types cannot fail
	return body
}

func (a gatewayAPI) Set(key, value string) error { return a.SetInSession("", key, value) }

func (a gatewayAPI) SetInSession(lease, key, value string) error {
	_, err := a.request(http.MethodPost, "/v3/kv/put", gatewayFields{Key: []byte(key), Value: []byte(value), Lease: lease}.encode())
	return err
}

func (a gatewayAPI) SetAll(values map[string]string) error {
	var puts [][]byte
	for key, value := range values {
		puts = append(puts, fmt.Appendf(nil, `{"request_put":%s}`, gatewayFields{Key: []byte(key), Value: []byte(value)}.encode()))
	}
	_, err := a.request(http.MethodPost, "/v3/kv/txn", fmt.Appendf(nil, `{"success":[%s]}`, bytes.Join(puts, []byte(","))))
	return err
}

func (a gatewayAPI) Delete(key string) error {
	var done struct{ Deleted string }
	err := a.post("/v3/kv/deleterange", gatewayFields{Key: []byte(key)}.encode(), &done)
	if err == nil && done.Deleted != "1" {
		return errors.New("no value to delete for the key " + key)
	}
	return err
}

func (a gatewayAPI) Get(key string) (string, error) {
	var found struct{ KVs []struct{ Value []byte } }
	if err := a.post("/v3/kv/range", gatewayFields{Key: []byte(key)}.encode(), &found); err != nil {
		return "", err
	}
	if len(found.KVs) == 0 {
		return "", errors.New("no value for the key " + key)
	}
	return string(found.KVs[0].Value), nil
}

func (a gatewayAPI) OpenSession(ttl time.Duration) (string, error) {
	var lease struct{ ID string }
	err := a.post("/v3/lease/grant", fmt.Appendf(nil, `{"TTL":%d}`, ttl/time.Second), &lease)
	return lease.ID, err
}

func (a gatewayAPI) CloseSession(lease string) error {
	_, err := a.request(http.MethodPost, "/v3/lease/revoke", []byte(`{"ID":"`+lease+`"}`))
	return err
}

func (a gatewayAPI) Renew(lease string) error {
	var renewed struct{ Result struct{ TTL string } }
	err := a.post("/v3/lease/keepalive", []byte(`{"ID":"`+lease+`"}`), &renewed)
	if err == nil && renewed.Result.TTL == "" {
		return errors.New("cannot renew the lease " + lease)
	}
	return err
}

func (a gatewayAPI) Lock(lease, key string) (string, error) {
	var held gatewayFields
	err := a.post("/v3/lock/lock", gatewayFields{Name: []byte(key), Lease: lease}.encode(), &held)
	return string(held.Key), err
}

func (a gatewayAPI) LockAndUnlock(lease, key string) error {
	held, err := a.Lock(lease, key)
	if err != nil {
		return err
	}
	_, err = a.request(http.MethodPost, "/v3/lock/unlock", gatewayFields{Key: []byte(held)}.encode())
	return err
}
