package aerospike

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/inventory"
)

// Rolling restart scripts wait for cluster-stable to succeed before they stop the next server. The command
// therefore queries all servers, and succeeds only if it is safe to stop one of them.

const (
	// askReplicas is the info command that a server uses to ask another server for its list of replicas.
	askReplicas = "arion-replicas"
	// catchUpTime is how long cluster-stable waits for followers to reach the log index that their leaders had
	// at the start of the check. It is well below the clients' timeout of one second.
	catchUpTime = 400 * time.Millisecond
)

// replicaReport is the reply to askReplicas: a server's cluster key and its replicas.
type replicaReport struct {
	Key      string // see clusterKey
	Replicas []inventory.Held
}

// clusterKey returns the XOR of the IDs of all nodes in the view. Nodes that agree on the cluster membership
// compute the same key.
func (f *Front) clusterKey(v *view) string {
	sum := f.o.NodeID
	for _, p := range v.peers {
		sum ^= p.NodeID
	}
	return nodeName(sum)
}

func (s *session) tellReplicas(v *view, _ *question) string {
	return asJSON(replicaReport{s.front.clusterKey(v), s.front.o.Inventory.Held(setting.ModelBins)})
}

// clusterStable handles cluster-stable. It returns the cluster key if the cluster has the requested size and
// every shard has a full set of up-to-date replicas.
func (s *session) clusterStable(v *view, q *question) string {
	if text, given := q.keys["size"]; given {
		switch size, err := strconv.ParseUint(text, 10, 32); {
		case err != nil:
			return argumentError("size", "is not a valid node count")
		case size != uint64(len(v.peers)+1):
			return infoError(aerospike.Unstable, fmt.Sprintf("cluster not specified size: it has %d nodes", len(v.peers)+1))
		}
	}
	switch q.keys["ignore-migrations"] {
	case "true":
		return s.front.clusterKey(v)
	case "false", "":
	default:
		return argumentError("ignore-migrations", "must be true or false")
	}
	if name := q.namespace(); name != "" && s.front.o.Gate.Knows(s.who, name) != nil {
		return unknownNamespace
	}
	switch err := s.awaitComplete(v, q.namespace()); {
	case errors.Is(err, ErrNoNamespace):
		return unknownNamespace
	case err != nil:
		return infoError(aerospike.Unstable, fmt.Sprint("unstable cluster: ", err))
	}
	return s.front.clusterKey(v)
}

var errBehind = errors.New("a replica is catching up")

// awaitComplete waits up to catchUpTime for every shard of a namespace to have a full set of up-to-date
// replicas. An empty namespace means all namespaces. Followers always lag slightly while clients are writing,
// so each follower is compared with the log index that its leader had at the first check.
func (s *session) awaitComplete(v *view, namespace string) error {
	goals := map[int64]uint64{}
	for until := time.Now().Add(catchUpTime); ; time.Sleep(lookAgain) {
		all, err := s.allReplicas(v, namespace)
		if err == nil {
			err = completeness(all, goals)
		}
		if !errors.Is(err, errBehind) || time.Now().After(until) {
			return err
		}
	}
}

// allReplicas returns the replicas of a namespace on all nodes, or the replicas of all namespaces if
// namespace is empty.
func (s *session) allReplicas(v *view, namespace string) (all []inventory.Held, err error) {
	answers, complete := s.askPeers(askReplicas, time.Now().Add(watchTimeout/2))
	if !complete {
		return nil, errors.New("a server is not responding")
	}
	for _, answer := range append(answers, s.tellReplicas(v, nil)) {
		var h replicaReport
		switch {
		case json.Unmarshal([]byte(answer), &h) != nil:
			return nil, errors.New("a server failed to list its replicas; run arion doctor")
		case h.Key != s.front.clusterKey(v):
			return nil, errors.New("the servers disagree about the cluster membership")
		}
		all = append(all, h.Replicas...)
	}
	if namespace != "" {
		if all = slices.DeleteFunc(all, func(r inventory.Held) bool { return r.Name != namespace }); len(all) == 0 {
			return nil, ErrNoNamespace
		}
	}
	return all, nil
}

// completeness returns an error unless every slot of every table has exactly one leader, and every shard has a
// full set of up-to-date replicas. The map argument holds, for each raft group, the log index that the group's
// replicas must have applied. If a group is not in the map yet, completeness adds the leader's applied index.
func completeness(all []inventory.Held, goals map[int64]uint64) error {
	led, copies := map[int32][]key.Slots{}, map[int64]int{}
	for _, r := range all {
		copies[r.Group]++
		if r.Leads {
			led[r.Table] = append(led[r.Table], r.Slots)
		}
		if _, known := goals[r.Group]; r.Leads && !known {
			goals[r.Group] = r.Applied
		}
	}
	covered := map[int32]bool{}
	for table, slots := range led {
		covered[table] = plan{{Slots: slots}}.complete()
	}
	var err error
	for _, r := range all {
		switch {
		case !covered[r.Table]:
			return errors.New("some partitions have no leader")
		case copies[r.Group] != r.Copies:
			return fmt.Errorf("some partitions have %d replicas instead of %d", copies[r.Group], r.Copies)
		case r.Applied < goals[r.Group]:
			err = errBehind
		}
	}
	return err
}
