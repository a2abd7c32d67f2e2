package main

import (
	"encoding/json"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// An etcdOperator changes the members through the JSON gateway. It repeats each change, because
// etcd refuses one until the members have been connected for five seconds.
type etcdOperator struct{ *membership }

func newEtcdOperator(m *membership) (operator, error) { return etcdOperator{m}, nil }

type jsonObject map[string]any

func (e etcdOperator) post(node int, target string, request jsonObject, result any) error {
	body, err := json.Marshal(request)
	if err != nil {
		return err
	}
	return e.withConnection(node, func(conn *httpConnection) error { return conn.post(target, body, result) })
}

// change makes a change of the members on the leader.
func (e etcdOperator) change(target string, request jsonObject) error {
	return e.retry(func() error {
		leader, err := e.cluster.leader()
		if err != nil {
			return err
		}
		return e.post(leader, target, request, new(jsonObject))
	})
}

// changeMember is change with a request that has the member ID of a node in a field.
func (e etcdOperator) changeMember(target, field string, node int) error {
	var status struct {
		Header struct {
			ID string `json:"member_id"`
		}
	}
	if err := e.post(node, "/v3/maintenance/status", jsonObject{}, &status); err != nil {
		return err
	}
	return e.change(target, jsonObject{field: status.Header.ID})
}

func (e etcdOperator) start(node int) error { return e.startEmbedded(node) }

// join adds a learner, and promotes it when it has the data.
func (e etcdOperator) join(node int, _ bool) error {
	learner := jsonObject{"peerURLs": []string{"http://" + e.cluster.hosts[node] + peerPort}, "isLearner": true}
	if err := e.change("/v3/cluster/member/add", learner); err != nil {
		return err
	}
	// The learner reads the list of members from any of them, so all must have applied the change.
	for _, member := range without(e.running, node) {
		if err := e.awaitReady(member); err != nil {
			return err
		}
	}
	if err := e.start(node); err != nil {
		return err
	}
	// A process replies once it has applied the log up to its own start.
	if _, err := e.cluster.ask(node, order{}, e.options.stepTimeout); err != nil {
		return err
	}
	return e.changeMember("/v3/cluster/member/promote", "ID", node)
}

// awaitReady makes a linearizable read, which returns when the node has applied all earlier writes.
func (e etcdOperator) awaitReady(node int) error {
	return e.retry(func() error {
		return e.post(node, "/v3/kv/range", jsonObject{"key": []byte(dataPrefix)}, new(jsonObject))
	})
}

func (e etcdOperator) stop(node int) error {
	e.cluster.kill(node)
	return nil
}

// retire first moves the leadership to the newest member, which avoids an election timeout.
func (e etcdOperator) retire(node int) error {
	leader, err := e.cluster.leader()
	if err == nil && leader == node {
		err = e.changeMember("/v3/maintenance/transfer-leadership", "targetID", e.running[len(e.running)-1])
	}
	if err == nil {
		err = e.changeMember("/v3/cluster/member/remove", "ID", node)
	}
	if err != nil {
		return err
	}
	return e.stop(node)
}

// resize has nothing to do, because join and retire have changed the size.
func (etcdOperator) resize(int) error { return nil }

func (e etcdOperator) awaitData() error {
	for _, node := range e.running {
		if err := e.awaitReady(node); err != nil {
			return err
		}
	}
	return nil
}

func (e etcdOperator) follower() (int, error) {
	leader, err := e.cluster.leader()
	followers := without(e.running, leader)
	return followers[len(followers)-1], err
}

func (e etcdOperator) count(node int, prefix string) (int, error) {
	var found struct {
		Count int `json:",string"`
	}
	request := jsonObject{"key": []byte(prefix), "range_end": []byte(clientv3.GetPrefixRangeEnd(prefix)), "count_only": true}
	err := e.post(node, "/v3/kv/range", request, &found)
	return found.Count, err
}
