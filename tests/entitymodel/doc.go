// Package entitymodel checks the design of replies, keyed calls and messages. It explores all
// states of small scenarios, and then breaks one rule at a time, which must violate an invariant.
// With -v it prints the shortest schedule for each mutant.
//
// The model shares no code with the runtimes, and checks only safety. It has these rules:
//
//  1. Commit: one transaction checks the revs, and writes the state, receipts, messages and hint.
//  2. Outcome: only a success proves a commit, and an instance adopts only its own rev.
//  3. Admission: one attempt per key at a time reads the receipt, and then checks Until.
//  4. Replies: a handler's outcome has a receipt, and an unknown one is never "not handled".
//  5. Delivery: a message runs after its time and its predecessors.
//  6. Errors: a failed message stays, and a swap records its backoff.
//  7. Cancel: a canceled timer does not run.
//  8. Batch: nothing reveals a state before its save.
//  9. Restore: messages are written only if the cluster then equals the backup.
//  10. Confirmation: a reply without a save waits for a survey or a commit that began after its
//     request arrived.
//  11. Delete: the timers of a deleted entity are removed before its successor handles a request.
//
// The store is assumed to be correct: reads are linearizable, and transactions atomic. A host may
// claim an entity at any time, while the instance on the other host continues. An instance may read
// a message at any time, which covers every order of polls and notifications.
package entitymodel
