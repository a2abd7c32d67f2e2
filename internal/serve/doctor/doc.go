// Package doctor diagnoses a cluster: it turns Facts into Findings. It does no network I/O and
// reads no clock. Package probe collects the facts for the command "paxoskv doctor", and package
// page collects them for the status page.
package doctor
