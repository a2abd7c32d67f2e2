// Package linear checks whether the client-observed history of a key is linearizable. The key is a
// register that is empty or has a value. Each value is put once and may be erased only from a
// certain time on. Erasures are not client calls: the caller, which knows the injected faults,
// supplies that time.
//
// The two checkers give the same verdict. Check uses the order of revs and takes about linear time;
// Porcupine searches and ignores revs.
//
// IsSerializable checks a history of transactions on several keys.
package linear
