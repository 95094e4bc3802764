package api

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/pegasus"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
	"github.com/arionkv/arion/ops"
)

// A bulk load is stored as a setting of its table. The replicas do the work that the load's current state
// requires (see replica/bulkload). The meta leader polls their progress, advances the state, and instructs
// the shard leaders to ingest the files.

const (
	// loadPoll is the interval at which nodes are polled during a load, and loadAskTimeout is the timeout for
	// each node's reply.
	loadPoll       = 100 * time.Millisecond
	loadAskTimeout = time.Second
	// loadCommitTimeout is the timeout for committing one state transition of a load.
	loadCommitTimeout = 8 * time.Second
	// maxLoadError is the maximum length of a failure reason, in characters, so that it fits into the setting.
	maxLoadError = 500
)

// LoadOf returns the most recent bulk load of t, or the zero value if there has been none.
func LoadOf(t *catalog.Table) (l setting.BulkLoad) {
	if text := t.Envs[setting.BulkLoadName]; text != "" {
		l, _ = setting.ParseBulkLoad(text) // only setLoad writes it
	}
	return l
}

// setLoad stores l as the load of t and waits briefly for the nodes to receive it. The update is a
// compare-and-swap against the value in t, and fails with fault.SettingChanged if t is outdated.
func (s *Service) setLoad(ctx context.Context, t *catalog.Table, l setting.BulkLoad) error {
	_, err := s.changeTable(ctx, t.Name, t.ID, &catalog.UpdateEnvs{
		Name: t.Name, Op: catalog.EnvSet, Keys: []string{setting.BulkLoadName}, Values: []string{l.String()}, Were: []string{t.Envs[setting.BulkLoadName]},
	})
	if err == nil {
		s.Log.WithField("table", t.Name).WithField("load", l.String()).Info("bulk load state changed")
	}
	return err
}

// LoadTable returns the named table if it is available for a bulk load.
func LoadTable(state *catalog.State, name string) (*catalog.Table, error) {
	t, err := AvailableTable(state, name)
	if err != nil {
		return nil, fault.Errorf(fault.NoTable, "there is no table %q", name)
	}
	return t, nil
}

// OpenLoad checks that t can accept a bulk load now, and opens the directory with its files. It
// changes nothing.
func (s *Service) OpenLoad(ctx context.Context, t *catalog.Table, l setting.BulkLoad) (*pegasus.Load, error) {
	switch v, _ := setting.Parse(t.Envs); {
	case LoadOf(t).Running():
		return nil, fault.Errorf(fault.Busy, "a bulk load is already running on the table: wait for it, or cancel it")
	case v.Deny.Standby:
		return nil, fault.Errorf(fault.Disabled,
			"the table is a standby for another cluster: load the data there, and duplication will copy it here")
	case v.Model != setting.ModelRecords:
		return nil, invalid("Pegasus files can only be loaded into tables with the records model")
	}
	at, err := s.openUnencrypted(l.URL)
	if err != nil {
		return nil, err
	}
	folder, err := pegasus.OpenLoad(ctx, at, l.Dir)
	switch {
	case errors.Is(err, store.ErrNotExist):
		return nil, fault.Wrap(fault.NotFound, err)
	case errors.Is(err, backup.ErrDamaged):
		return nil, fault.Wrap(fault.Corrupt, err)
	}
	return folder, storeError(err)
}

// BeginLoad commits l in the staging state. The start time and the table's current default TTL are
// stored with it, so that all replicas work with the same values.
func (s *Service) BeginLoad(ctx context.Context, t *catalog.Table, l setting.BulkLoad) error {
	v, _ := setting.Parse(t.Envs)
	l.State, l.StartMS, l.DefaultTTL = setting.LoadStaging, uint64(s.Now().UnixMilli()), v.DefaultTTL
	l.ID = max(LoadOf(t).ID+1, l.StartMS) // based on the clock, so that ids keep increasing after the catalog is rebuilt
	return s.setLoad(ctx, t, l)
}

// LoadOrder is an operator's command for a running bulk load.
type LoadOrder uint8

// The commands for a bulk load. Only LoadForceCancel can stop a load that may already be partly ingested.
const (
	LoadPause LoadOrder = iota + 1
	LoadResume
	LoadCancel
	LoadForceCancel
)

// ControlLoad pauses, resumes or cancels a load. DriveLoad may update the same setting concurrently; on a
// conflict, ControlLoad evaluates the command again against the new state.
func (s *Service) ControlLoad(ctx context.Context, state *catalog.State, name string, order LoadOrder) error {
	for {
		t, err := LoadTable(state, name)
		if err != nil {
			return err
		}
		l, err := controlled(LoadOf(t), order)
		if err != nil {
			return err
		}
		if err := s.setLoad(ctx, t, l); fault.Of(err) != fault.SettingChanged {
			return err
		}
		if state, err = s.State(ctx); err != nil {
			return err
		}
	}
}

// controlled applies an operator's command (pause, resume or cancel) to bulk load l, and returns the updated
// load. It returns an error if the command is not allowed in the load's current state.
func controlled(l setting.BulkLoad, order LoadOrder) (setting.BulkLoad, error) {
	switch {
	case !l.Running():
		return l, fault.Errorf(fault.NotRunning, "no bulk load is running on the table")
	case order == LoadPause && l.Paused:
		return l, fault.Errorf(fault.WrongState, "the load is already paused")
	case order == LoadResume && !l.Paused:
		return l, fault.Errorf(fault.WrongState, "the load is not paused")
	case order == LoadPause || order == LoadResume:
		l.Paused = order == LoadPause
	case order == LoadCancel && l.State == setting.LoadIngesting:
		return l, fault.Errorf(fault.WrongState,
			"only a forced cancel can stop the load now: some shards may already be loaded and would keep that data")
	case order == LoadCancel || order == LoadForceCancel:
		l.State, l.Paused = setting.LoadCancelled, false
	default:
		return l, invalid("unknown control type")
	}
	return l, nil
}

// ClearLoad erases the result of a finished load. The id is kept, so that a shard that was offline can detect
// that the load has finished.
func (s *Service) ClearLoad(ctx context.Context, t *catalog.Table) error {
	switch l := LoadOf(t); {
	case l.Running():
		return fault.Errorf(fault.WrongState, "the load is running: wait for it, or cancel it")
	case l.ID != 0:
		return s.setLoad(ctx, t, setting.BulkLoad{ID: l.ID, State: setting.LoadCleared})
	}
	return nil
}

// Loads describes the most recent bulk load of each table. For each running load it calls every live node.
func (s *Service) Loads(ctx context.Context, state *catalog.State) []ops.TableLoad {
	all := []ops.TableLoad{}
	for _, t := range state.Tables() {
		if l := LoadOf(t); t.Status == catalog.StatusAvailable && l.ID != 0 && l.State != setting.LoadCleared {
			all = append(all, s.LoadProgress(ctx, state, t))
		}
	}
	return all
}

// LoadProgress queries all live nodes about the load of t and aggregates their replies. Reports are matched
// by load id and raft group, so that leftovers of an earlier load are ignored. A paused or finished load is
// described from the catalog alone.
func (s *Service) LoadProgress(ctx context.Context, state *catalog.State, t *catalog.Table) ops.TableLoad {
	l := LoadOf(t)
	if !l.Running() || l.Paused {
		return ops.TableLoad{Table: t.Name, Load: l, Percent: ops.Unknown, Trouble: l.Error}
	}
	reports := map[[2]int64]ops.ReplicaLoad{} // by group and replica
	for _, answer := range s.runOnNodes(ctx, state, "replica.bulk-loads") {
		var some []ops.ReplicaLoad
		_ = json.Unmarshal([]byte(answer), &some) // a node that did not reply contributes no reports
		for _, r := range some {
			if r.ID == l.ID {
				reports[[2]int64{r.Group, r.Replica}] = r
			}
		}
	}
	shards := make([][]ops.LoadMember, len(t.Shards))
	for i, p := range t.Shards {
		for _, r := range p.Replicas {
			m := ops.LoadMember{Alive: s.Tracker.Alive(r.NodeID), Voting: r.Voting, ReplicaLoad: reports[[2]int64{p.Group, r.ID}]}
			if n := state.Node(r.NodeID); n != nil {
				m.Node = n.RPCAddress
			}
			shards[i] = append(shards[i], m)
		}
	}
	return ops.SumLoad(t.Name, l, shards)
}

// runOnNodes runs a remote command on all live nodes in parallel and returns their replies. The reply is empty
// for a node that is dead, fails or exceeds loadAskTimeout.
func (s *Service) runOnNodes(ctx context.Context, state *catalog.State, command string, args ...string) []string {
	return peer.Each(ctx, loadAskTimeout, state.Nodes(), func(ctx context.Context, n *catalog.Node) string {
		if !s.Tracker.Alive(n.ID) {
			return ""
		}
		return peer.Command(ctx, s.Caller, n.RPCAddress, command, args...)
	})
}

// DriveLoads advances bulk loads through their states while this server is the leader, until ctx is done. It
// polls while any load is active and otherwise sleeps until the catalog changes. It keeps no state of its
// own, so a new leader continues where the old one stopped.
func (s *Service) DriveLoads(ctx context.Context) {
	for ; ctx.Err() == nil; wait.Sleep(ctx, loadPoll) {
		changed, state, idle := s.Group.Changed(), s.Group.State(), true
		for _, t := range state.Tables() {
			if l := LoadOf(t); t.Status == catalog.StatusAvailable && l.Running() && !l.Paused {
				idle = false
				s.DriveLoad(ctx, state, t)
			}
		}
		if idle {
			select {
			case <-changed:
			case <-ctx.Done():
			}
		}
	}
}

// DriveLoad advances a load by one step: from staging to ingesting to succeeded, or to failed. The
// update is conditional (see setLoad), so it cannot overwrite a concurrent pause or cancellation.
func (s *Service) DriveLoad(ctx context.Context, state *catalog.State, t *catalog.Table) {
	if !s.Group.IsLeader() {
		return
	}
	sum := s.LoadProgress(ctx, state, t)
	l := sum.Load
	switch {
	case sum.Fatal && l.State == setting.LoadStaging:
		l.State, l.Error = setting.LoadFailed, fmt.Sprintf("nothing was loaded: %.*s", maxLoadError, sum.Trouble)
	case sum.Fatal:
		l.State, l.Error = setting.LoadFailed, fmt.Sprintf("some shards may be loaded: %.*s", maxLoadError, sum.Trouble)
	case l.State == setting.LoadStaging && sum.Staged:
		l.State = setting.LoadIngesting
	case sum.Ingested:
		l.State = setting.LoadSucceeded
	case l.State == setting.LoadIngesting && len(sum.Ready) > 0:
		orders, _ := json.Marshal(sum.Ready) // plain data always encodes
		s.runOnNodes(ctx, state, "replica.ingest", string(orders))
		return
	default:
		return
	}
	ctx, cancel := context.WithTimeout(ctx, loadCommitTimeout)
	defer cancel()
	if err := s.setLoad(ctx, t, l); err != nil {
		s.Log.WithError(err).WithField("table",
			t.Name).Debug("cannot update the state of the bulk load; retrying in the next round")
	}
}
