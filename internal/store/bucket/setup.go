package bucket

import (
	"fmt"
	"log/slog"
	"sync/atomic"
	"time"

	"github.com/paxoskv/paxoskv/internal/base/status"
)

// This file detects the parts of the store that a program has not started. Each next step fits the
// way in which the program starts the store: by paxoskv.Start, by package app, or by package sup.

// ApplicationSupervisor is the registered name of the cluster service's supervisor in package app.
const ApplicationSupervisor = "PaxosKV.ClusterSup"

// clusterServiceTimeout is how long a node runs buckets or hosts without a cluster service before
// it logs that. A later child of a supervisor may still start the service.
const clusterServiceTimeout = 10 * time.Second

// supervised is the flag of MarkClusterService.
type supervised struct{ atomic.Bool }

// MarkClusterService records that a supervisor begins to start the cluster service.
func (s *Store) MarkClusterService() { Shared[supervised](s).Store(true) }

// LacksClusterService reports whether the program has started only buckets or hosts on this node.
func (s *Store) LacksClusterService() bool {
	return !Shared[supervised](s).Load() && !s.Driver.Running() && !s.Driver.IsStopped()
}

// MissingClusterService describes the mistake that LacksClusterService detects.
func (s *Store) MissingClusterService() string {
	return fmt.Sprintf("node %s runs no cluster service; add sup.Cluster to your supervisor, before the buckets", s.Name())
}

// logMissingClusterService uses the default logger, because only the cluster service sets another.
func (s *Store) logMissingClusterService() {
	if s.LacksClusterService() {
		slog.Error("the store cannot start", "cause", s.MissingClusterService())
	}
}

// ErrUnknownBucket returns the error for a bucket that does not run on this node.
func (s *Store) ErrUnknownBucket(name string) error {
	return fmt.Errorf("%w: %q; %s", status.ErrUnknownBucket, name, s.howToStartBucket(name))
}

func (s *Store) howToStartBucket(name string) string {
	isOwnTree := !s.Driver.OwnsNode() && s.ProcessByName(ApplicationSupervisor) == nil
	switch {
	case s.wasDeclared(name), name == DefaultBucket && !isOwnTree:
		return "it is starting or has stopped, so check its supervisor and the log"
	case name == DefaultBucket:
		return `add the default bucket to your supervisor, as sup.Bucket("")`
	case isOwnTree:
		return fmt.Sprintf("add sup.Bucket(%q) to your supervisor", name)
	case s.Driver.OwnsNode():
		return "pass its name to the option paxoskv.Buckets"
	}
	return fmt.Sprintf("pass its name to app.NewWith, or add sup.Bucket(%q) to your supervisor", name)
}

// wasDeclared reports whether a supervisor has ever started the bucket on this node.
func (s *Store) wasDeclared(name string) bool {
	s.mu.RLock()
	defer s.mu.RUnlock()
	return s.buckets[name] != nil && s.buckets[name].declaration.Load() != nil
}

// HowToStartHost returns the next step for a kind of entities that has no host on this node.
func (s *Store) HowToStartHost() string {
	if s.Driver.OwnsNode() {
		return "pass the kind to the option paxoskv.Entities"
	}
	return "add its Host to your supervisor"
}
