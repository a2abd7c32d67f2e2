package transfers

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/ergo-services/ergo/etf"

	"github.com/paxoskv/paxoskv/internal/entities/statemerge"
	"github.com/paxoskv/paxoskv/internal/store/entitykey"
	"github.com/paxoskv/paxoskv/term"
)

// backup has the accounts and their pending messages.
type backup struct {
	accounts map[string]account
	messages []message
}

type message struct {
	entitykey.Message
	posting
}

func (m message) String() string {
	return fmt.Sprintf("%s of transfer %d to %s, due at %d, after %d failures %q", m.Step, m.Transfer, m.ID, m.DueAt(), m.Failures, m.Error)
}

// parseBackup parses the output of the command backup.
func parseBackup(text string) (backup, error) {
	b := backup{accounts: make(map[string]account)}
	for line := range strings.Lines(text) {
		if !strings.Contains(line, Accounts.Name) { // spares the parsing of the other workloads' keys
			continue
		}
		if err := b.add(line); err != nil {
			return b, fmt.Errorf("cannot parse the line %.500q of a backup: %w", line, err)
		}
	}
	return b, nil
}

func (b *backup) add(line string) error {
	var saved struct{ Key, Value string }
	if err := json.Unmarshal([]byte(line), &saved); err != nil {
		return err
	}
	key, err := term.ParseStrictRaw(saved.Key)
	if err != nil {
		return err
	}
	value, err := term.ParseStrictRaw(saved.Value)
	if err != nil {
		return err
	}
	if _, id, isRecord := entitykey.ParseRecordKey(key); isRecord {
		return b.addAccount(id, value)
	}
	if ticket, isMessage := entitykey.ParseMessageKey(key); isMessage {
		return b.addMessage(ticket, value)
	}
	return nil
}

func (b *backup) addAccount(id string, value term.Raw) error {
	record, err := entitykey.ParseRecord(value)
	if err != nil || record.State == nil {
		return err
	}
	var a account
	err = statemerge.Elixir.Decode(record.State, &a)
	b.accounts[id] = a
	return err
}

func (b *backup) addMessage(ticket entitykey.Ticket, value term.Raw) (err error) {
	var m message
	m.Message, err = entitykey.ParseMessage(ticket, value)
	if err != nil {
		return err
	}
	request, err := term.Decode(m.Request)
	tagged, _ := request.(etf.Tuple)
	if err != nil || len(tagged) != 2 {
		return fmt.Errorf("the request %s is not {Name, Argument}", term.Format(m.Request))
	}
	argument, err := term.Encode(tagged[1])
	if err == nil {
		err = statemerge.Elixir.Decode(argument, &m.posting)
	}
	b.messages = append(b.messages, m)
	return err
}

// wrongSum returns a finding unless the balances and the pending credits add up to 0.
func (b backup) wrongSum() []string {
	balances, pending := 0, 0
	for _, a := range b.accounts {
		balances += a.Balance
	}
	for _, m := range b.messages {
		pending += m.Amount
	}
	if balances+pending == 0 {
		return nil
	}
	return []string{fmt.Sprintf("%s: a backup has balances of %d, and pending credits of %d", WrongSum, balances, pending)}
}
