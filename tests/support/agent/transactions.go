package agent

import (
	"context"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv"
)

// Step is a step of a transaction on text keys. Its JSON form is that of POST /v1/commit.
type Step struct {
	Op    string       `json:"op"`
	Key   string       `json:"key"`
	Token uint64       `json:"token,omitempty"`
	Rev   *paxoskv.Rev `json:"rev,omitempty"`
	Value string       `json:"value,omitempty"`
	TTL   string       `json:"ttl,omitempty"`
}

// Commit is a request to call Txn.Commit.
type Commit struct {
	Steps []Step
	Options
}

// Commit calls Txn.Commit.
func (n *Node) Commit(c Commit, reply *Reply) error {
	tx := c.store().Text().Txn()
	for _, s := range c.Steps {
		switch s.Op {
		case "if_held":
			tx.IfHeld(s.Key, s.Token)
		case "if_rev":
			tx.IfUnchanged(paxoskv.Entry{Key: s.Key, Rev: *s.Rev})
		case "if_absent":
			tx.IfAbsent(s.Key)
		case "set":
			tx.Set(s.Key, s.Value)
		case "delete":
			tx.Delete(s.Key)
		case "create":
			ttl, err := time.ParseDuration(s.TTL)
			if err != nil {
				return err
			}
			tx.Create(s.Key, s.Value, paxoskv.TTL(ttl))
		}
	}
	return Request{Options: c.Options}.run(reply, func(ctx context.Context) (paxoskv.Entry, error) { return paxoskv.Entry{}, tx.Commit(ctx) })
}

// Empty calls Store.Empty.
func (n *Node) Empty(o Options, reply *Reply) error {
	return Request{Options: o}.run(reply, func(ctx context.Context) (paxoskv.Entry, error) { return paxoskv.Entry{}, o.store().Empty(ctx) })
}

// Account is the value of an account: the number of the write that has stored it, and a balance.
// The zero value stands for a key without a value.
type Account struct{ Write, Balance int64 }

func (a Account) String() string { return fmt.Sprintf("%d:%d", a.Write, a.Balance) }

// ParseAccount is the inverse of String. The Write of a malformed text is -1.
func ParseAccount(text string) (a Account) {
	if _, err := fmt.Sscanf(text, "%d:%d", &a.Write, &a.Balance); err != nil && text != "" {
		return Account{Write: -1}
	}
	return a
}

// Transfer is a request to move one unit between two accounts, with Store.Transact.
type Transfer struct {
	From, To string
	Write    int64
	Options
}

// Transferred is the result of a Transfer. Before has the accounts that its last attempt has read.
type Transferred struct {
	Reply
	Before [2]Account
}

// Transfer calls Store.Transact.
func (n *Node) Transfer(t Transfer, result *Transferred) error {
	return Request{Options: t.Options}.run(&result.Reply, func(ctx context.Context) (paxoskv.Entry, error) {
		return paxoskv.Entry{}, t.store().Text().Transact(ctx, []any{t.From, t.To}, func(tx *paxoskv.Txn, entries []paxoskv.Entry) error {
			for i, change := range []int64{-1, 1} {
				text, _ := entries[i].Value.(string)
				result.Before[i] = ParseAccount(text)
				tx.Set(entries[i].Key, Account{t.Write, result.Before[i].Balance + change}.String())
			}
			return nil
		})
	})
}

// Observation is a request for the values of the text keys with a prefix.
type Observation struct {
	Prefix string
	Options
}

// Observe returns the values that a listing and stale reads show, and those of a watch until the
// timeout.
func (n *Node) Observe(o Observation, values *[]string) error {
	ctx, cancel := context.WithTimeout(context.Background(), o.Timeout)
	defer cancel()
	kv := o.store().Text().WithPrefix(o.Prefix)
	add := func(e paxoskv.Entry, err error) {
		if err == nil || len(e.Raw) > 0 { // a value that cannot be decoded counts too
			*values = append(*values, fmt.Sprint(e.Value))
		}
	}
	events, err := kv.WatchAll(ctx)
	if err != nil {
		return err
	}
	for e, err := range kv.Scan(ctx) {
		add(e, err)
		add(kv.Get(ctx, e.Key, paxoskv.Stale()))
	}
	for e := range events {
		if e.Kind == paxoskv.Chosen {
			add(e.Entry, nil)
		}
	}
	return nil
}
