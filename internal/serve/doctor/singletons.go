package doctor

import (
	"github.com/paxoskv/paxoskv/internal/base/status"
)

// The problems of a singleton.
const (
	// SingletonDown is a singleton whose recent starts have all failed.
	SingletonDown Problem = "singleton_down"
	// CrashingSingleton is one that has started meanwhile, and has crashed.
	CrashingSingleton Problem = "crashing_singleton"
)

// checkSingletons reports the singletons that keep failing.
func checkSingletons(r *status.Report) (found []WorkFinding) {
	for _, s := range r.FailingSingletons {
		problem, text := SingletonDown, "the singleton "+s.Name+" runs nowhere, because it cannot start"
		if s.HasCrashed {
			problem, text = CrashingSingleton, "the singleton "+s.Name+" keeps crashing"
		}
		if s.Last.Error != "" {
			text += ", with the error " + s.Last.Error
		}
		w := newWorkFinding(problem, "", text, "The logs of its nodes have the details. Correct the cause, and it starts again by itself; "+
			"see docs/reference/doctor.md#failing-singletons")
		w.Singleton, w.Count, w.Example = s.Name, int64(s.Last.Failures), s.Last
		found = append(found, w)
	}
	return found
}
