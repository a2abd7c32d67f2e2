package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"

	"github.com/paxoskv/paxoskv/term"
)

// verifyBackup checks the output of "paxoskv backup" as it arrives, so that it takes no disk space.
func (r *capacityRun) verifyBackup() error {
	ctx, cancel := context.WithTimeout(r.cluster.ctx, r.options.stepTimeout)
	defer cancel()
	at := nodeName(seat{Hosts: r.cluster.hosts}, r.running[0]) + peerPort
	cmd := exec.CommandContext(ctx, r.program, "backup", "--at", at, "--cookie", cookie)
	cmd.Stderr = os.Stderr
	output, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		return err
	}
	sample := func() int64 { return anonymousBytes(cmd.Process.Pid) }
	err = samplePeak(&r.commandPeak, sample, func() error { return r.verifyLines(output) })
	if err != nil {
		cancel()
	}
	return errors.Join(err, cmd.Wait())
}

func (r *capacityRun) verifyLines(backup io.Reader) error {
	found := make(documentCheck, r.data.keys)
	for lines := json.NewDecoder(backup); lines.More(); {
		var line struct{ Key, Value string }
		if err := lines.Decode(&line); err != nil {
			return err
		}
		if line.Key == "" {
			continue
		}
		key, keyErr := term.ParseStrict(line.Key)
		value, valueErr := term.ParseStrict(line.Value)
		if err := errors.Join(keyErr, valueErr); err != nil {
			return fmt.Errorf("the line of the key %s: %w", line.Key, err)
		}
		isDocument, err := found.add(key, value)
		if err != nil {
			return err
		}
		if isDocument {
			r.done.Add(1)
		}
	}
	return found.checkComplete()
}
