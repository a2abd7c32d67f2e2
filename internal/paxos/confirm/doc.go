// Package confirm determines how long a holder can rely on its entry. A Tracker is the side of the
// node that serves the holder, and a Responder is the side of a member. The parameter now is the
// elapsed time of package observer.
//
// An entry that is tied to a node, or to a process on it, can be erased once Q members have lost
// their connections to that node. So its holder can rely on it while more than N-Q members confirm
// the node, and this node polls them. A confirmation means that the member received data from the
// node after the request was sent, so its connection cannot time out for two thirds of the silence
// timeout. The holder is notified earlier than that. Only a connection that is closed can be
// faster.
//
// These rules ("Confirmations" in docs/internals/protocol.md) only withhold suspicions and notify
// holders. So agreement does not depend on them, and the model checker's runs include them. A node
// on ergo's own network stack applies them with the default silence timeout. Its connections time
// out after a minute, which is later than the rules assume, and so is safe.
package confirm
