package shell

import "strings"

// historyLimit is how many lines a terminal remembers.
const maxHistoryLines = 1000

// history is the list for the up and down keys. It has no blank lines, and a line that
// was given twice in a row only once.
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
