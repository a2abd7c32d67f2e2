package shell

import "strings"

// maxHistoryLines is the number of lines that a terminal's history retains.
const maxHistoryLines = 1000

// history is the line history for the up and down keys. It omits blank lines and consecutive
// duplicates.
type history struct {
	lines []string // The oldest first.
}

// Add implements term.History.
func (h *history) Add(line string) {
	if strings.TrimSpace(line) == "" || len(h.lines) > 0 && h.At(0) == line {
		return
	}
	h.lines = append(h.lines, line)
	if len(h.lines) > maxHistoryLines {
		h.lines = h.lines[1:]
	}
}

// Len implements term.History.
func (h *history) Len() int { return len(h.lines) }

// At implements term.History; 0 is the newest.
func (h *history) At(i int) string { return h.lines[len(h.lines)-1-i] }
