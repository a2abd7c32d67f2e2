package cluster

import "github.com/ergo-services/ergo/etf"

// The node has the quorum subscribers, so that they outlive this actor. The actor monitors them.

// adoptSubscribers monitors the subscribers of the previous cluster service, unless their nodes are
// disconnected.
func (st *state) adoptSubscribers() {
	for _, pid := range st.subscribers.Attach(st.store) {
		if st.store.Driver.Linked(string(pid.Node)) {
			st.subscriberMonitors[pid] = st.process.MonitorProcess(pid)
		} else {
			st.subscribers.Remove(pid)
		}
	}
}

func (st *state) subscribe(pid etf.Pid) {
	st.store.Driver.OnPeerMessage(string(pid.Node))
	if _, known := st.subscriberMonitors[pid]; !known {
		st.subscriberMonitors[pid] = st.process.MonitorProcess(pid)
	}
	st.subscribers.Add(pid)
}

func (st *state) unsubscribe(pid etf.Pid) {
	if monitor, known := st.subscriberMonitors[pid]; known {
		st.process.DemonitorProcess(monitor)
		st.onSubscriberDown(pid, monitor)
	}
}

// notifyStop subscribes a process to the stop of this node, until it exits.
func (st *state) notifyStop(pid etf.Pid) {
	st.store.Driver.OnPeerMessage(string(pid.Node))
	if _, known := st.stopMonitors[pid]; !known && st.store.Driver.Linked(string(pid.Node)) {
		st.stopMonitors[pid] = st.process.MonitorProcess(pid)
		st.store.StopState.Notify(pid)
	}
}

// onSubscriberDown removes a subscriber if it has this monitor.
func (st *state) onSubscriberDown(pid etf.Pid, monitor etf.Ref) {
	if st.stopMonitors[pid] == monitor {
		delete(st.stopMonitors, pid)
		st.store.StopState.CancelNotify(pid)
	}
	if st.subscriberMonitors[pid] == monitor {
		delete(st.subscriberMonitors, pid)
		st.subscribers.Remove(pid)
	}
}
