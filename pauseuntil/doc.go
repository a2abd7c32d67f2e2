// Package pauseuntil provides a supervisor child that blocks its supervisor until a function
// returns. Later children start only after that.
//
//	func (s *tree) Init(...etf.Term) (gen.SupervisorSpec, error) {
//		return gen.SupervisorSpec{
//			Strategy: ...,
//			Children: []gen.SupervisorChildSpec{
//				{Child: sup.Bucket("B")},
//				pauseuntil.Child("", 10*time.Second, paxoskv.Default().Bucket("B").WaitForBucket),
//				{Child: &needsB{}},
//			}}, nil
//	}
//
// The function is called once per start of the child, in its own goroutine, and must block until
// its condition is met. Its context is canceled when the timeout expires, the supervisor exits or
// the node stops. After the function has returned nil, the child remains as an idle process. If
// that process exits, the supervisor restarts it according to its strategy, and the new child
// blocks the supervisor again. Children that are already running are not affected.
//
// # Failure
//
// The function fails if it returns an error, panics, or has not returned by the deadline. The error
// is logged and passed to OnError, and then the supervisor exits. (The child cannot simply return
// an error from its start: in ergo, the caller that started the supervisor would hang forever.) A
// parent supervisor may restart it, according to its strategy and restart intensity. How the
// supervisor exits depends on its type:
//
//   - A supervisor that embeds this package's [Supervisor] instead of gen.Supervisor exits
//     immediately, with the error text as the reason. Later children are never started.
//   - A gen.Supervisor cannot be prevented from starting its remaining children. It is killed, so
//     their Init is called with a canceled context, and they exit as soon as they run. A second
//     pause among them does not call its function. If a parent restarts this supervisor, leave its
//     children unnamed: ergo may find the names still registered, and hang.
//   - A gen.Application that has the pause as a direct child fails to start.
//
// In every case, the Spawn that started the supervisor returns, and so does the start of an
// enclosing application. Spawn returns no error, because ergo cannot propagate one.
package pauseuntil
