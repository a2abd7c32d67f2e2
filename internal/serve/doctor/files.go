package doctor

import (
	"cmp"
	"fmt"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// checkFiles reports the files that a node has reloaded and rejected, as a whole or in part. The
// node keeps running, but would not start with them.
func checkFiles(d *diagnosis) {
	for _, n := range d.reporting {
		for _, f := range n.Report.Files {
			if f.Rejected == "" {
				continue
			}
			d.add(Warning, "Correct the file; the node reloads it within seconds. "+
				"Do not restart the node until then, because it would not start or not reconnect",
				"%s has rejected its %s, %s: %s", n.Name, fileName(f), consequence(f), f.Rejected)
		}
	}
}

// fileName returns what the manual calls a file. A later release may report other kinds.
func fileName(f status.File) string {
	known := map[string]string{status.AllowFile: "allow list", status.TLSFiles: "TLS files", status.HTTPSFiles: "HTTPS certificate"}
	return cmp.Or(known[f.Kind], f.Kind+" file")
}

// consequence returns the effect of a rejected file on the running node.
func consequence(f status.File) string {
	if f.Kind == status.AccessFile || f.Kind == status.AllowFile {
		return "and grants access only by its valid lines"
	}
	return "and still uses the previous content"
}

// UnreadFile describes a file that its node has not read within the given time, or returns "" if
// there is none. The findings do not cover an edit that such a file has received in that time.
func (f *Facts) UnreadFile(within time.Duration) string {
	for _, n := range f.Nodes {
		if n.Report == nil || n.Report.Failed != "" {
			continue
		}
		for _, file := range n.Report.Files {
			if file.Age >= within.Milliseconds() {
				return fmt.Sprintf("%s has yet to check its %s for a recent edit", n.Name, fileName(file))
			}
		}
	}
	return ""
}
