package ergoext

import "sync"

// GlobalMu guards a global variable that all ergo nodes in a process share. ergo writes it when a
// node starts, and reads it when a connection opens or closes.
var GlobalMu sync.RWMutex
