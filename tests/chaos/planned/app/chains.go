package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"

	"github.com/ergo-services/ergo/gen"

	"github.com/paxoskv/paxoskv/tests/chaos/planned"
)

// endlessChains is so high that a host that stops usually runs some of them.
const endlessChains = 16

// startEndlessChains starts jobs that cast their next step to themselves until the operator ends
// them, so that no drain can finish them.
func (c *clients) startEndlessChains() {
	ctx, cancel := context.WithTimeout(context.Background(), roundTimeout)
	defer cancel()
	s := newSender()
	for i := range endlessChains {
		id := fmt.Sprint(jobs.Name, "/chain-", i)
		journal.Report("endless chains", s.cast(ctx, c.node, id, message{Work: 150, Endless: true}))
	}
}

// castNextStep continues a chain. A chain that breaks shows as a failed or a lost cast.
func (in *instance) castNextStep(p gen.Process, m message) {
	if m.Steps > 0 || m.Endless && chainsContinue() {
		m.Steps = max(0, m.Steps-1)
		in.cast(p, "cast of the next step", in.id, m)
	}
}

func chainsContinue() bool {
	_, err := os.Stat(filepath.Join(*runDir, planned.ChainsFile))
	return err == nil
}
