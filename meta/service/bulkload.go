package service

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/pegasus"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/ops"
)

// A bulk load is a setting of its table. Replicas do what its state asks for (replica/bulkload);
// the leading meta server asks them how far they are, moves the state on, and tells leaders when to ingest.

const (
	// loadPoll is how often nodes are asked while a load runs, and loadAskTimeout how long one may take.
	loadPoll       = 100 * time.Millisecond
	loadAskTimeout = time.Second
	// maxLoadError bounds the reason of a failure in characters, so that it fits into the setting.
	maxLoadError = 500
)

// loadOf is the last load of a table, the zero one if there was none.
func loadOf(t *catalog.Table) (l setting.BulkLoad) {
	if text := t.Envs[setting.BulkLoadName]; text != "" {
		l, _ = setting.ParseBulkLoad(text) // only setLoad writes it
	}
	return l
}

// setLoad stores l as the load of t and waits briefly for the nodes to learn of it. It is a
// compare-and-swap against the value in t: if the load has changed since, nothing is stored and the
// error has the code VersionOutdated.
func (s *Service) setLoad(ctx context.Context, t *catalog.Table, l setting.BulkLoad) error {
	r, err := s.submit(ctx, &catalog.UpdateEnvs{
		Name: t.Name, Op: catalog.EnvSet, Keys: []string{setting.BulkLoadName}, Values: []string{l.String()}, Were: []string{t.Envs[setting.BulkLoadName]},
	})
	if err := cmp.Or(err, r.Err()); err != nil {
		return err
	}
	s.log.WithField("table", t.Name).WithField("load", l.String()).Info("bulk load changes its state")
	s.awaitNodes(ctx, r)
	return nil
}

// loadTable returns the available table with this name, after a read barrier.
func (s *Service) loadTable(ctx context.Context, name string) (*catalog.Table, error) {
	state, err := s.o.Group.Barrier(ctx)
	if err != nil {
		return nil, err
	}
	t := state.TableNamed(name)
	if t == nil || t.Status != catalog.StatusAvailable {
		return nil, &code.Error{Code: code.AppNotExist, Hint: fmt.Sprintf("there is no table %q", name)}
	}
	return t, nil
}

// openLoad checks that t can accept a bulk load now and opens the directory with its files. It
// changes nothing, and all its errors are of type *code.Error.
func (s *Service) openLoad(ctx context.Context, t *catalog.Table, l setting.BulkLoad) (*pegasus.Load, error) {
	if loadOf(t).Running() {
		return nil, &code.Error{Code: code.Busy, Hint: "a bulk load of the table is running: wait for it, or cancel it"}
	}
	v, _ := setting.Parse(t.Envs)
	if v.Deny.Standby {
		return nil, &code.Error{Code: code.OperationDisabled, Hint: "the table stands by for another cluster: load it there, and it is duplicated"}
	}
	if v.Model != setting.ModelRecords {
		return nil, invalidParameters("files of Pegasus are loaded into tables of model records only")
	}
	at, err := store.Options{Dir: s.o.Stores.Dir}.Open(l.URL) // Pegasus does not encrypt
	if err != nil {
		return nil, invalidParameters("%v", err)
	}
	folder, err := pegasus.OpenLoad(ctx, at, l.Dir)
	switch {
	case errors.Is(err, store.ErrNotExist):
		return nil, &code.Error{Code: code.ObjectNotFound, Hint: err.Error()}
	case errors.Is(err, backup.ErrDamaged):
		return nil, &code.Error{Code: code.Corruption, Hint: err.Error()}
	case err != nil:
		return nil, &code.Error{Code: code.FileOperationFailed, Hint: err.Error()}
	}
	return folder, nil
}

// beginLoad commits l in the staging state. The start time and the table's current default TTL are
// stored with it, so that all replicas work with the same values.
func (s *Service) beginLoad(ctx context.Context, t *catalog.Table, l setting.BulkLoad) error {
	v, _ := setting.Parse(t.Envs)
	l.State, l.StartMS, l.DefaultTTL = setting.LoadStaging, uint64(s.o.Now().UnixMilli()), v.DefaultTTL
	l.ID = max(loadOf(t).ID+1, l.StartMS) // by the clock, so that ids also grow where a catalog was made anew
	return s.setLoad(ctx, t, l)
}

// startLoadCommand serves bulk_load.start. Unlike startBulkLoad, it accepts files generated for a
// different table id or partition count, as they are in a migration from another cluster.
func (s *Service) startLoadCommand(ctx context.Context, _ *catalog.State, args []string) (string, error) {
	var q setting.BulkLoad
	if len(args) != 2 || json.Unmarshal([]byte(args[1]), &q) != nil || q.DataVersion < 0 || q.DataVersion > 1 {
		return "", errors.New("want a table, and an object with url and a data_version of 0 or 1")
	}
	t, err := s.loadTable(ctx, args[0])
	if err != nil {
		return "", err
	}
	l := setting.BulkLoad{URL: q.URL, DataVersion: q.DataVersion}
	if _, err := s.openLoad(ctx, t, l); err != nil {
		return "", err
	}
	return "OK", s.beginLoad(ctx, t, l)
}

// listLoads serves bulk_load.list. Each running load costs a call to every live node.
func (s *Service) listLoads(ctx context.Context, state *catalog.State, _ []string) (string, error) {
	all := []ops.TableLoad{}
	for _, t := range state.Tables() {
		if l := loadOf(t); t.Status == catalog.StatusAvailable && l.ID != 0 && l.State != setting.LoadCleared {
			all = append(all, s.loadProgress(ctx, state, t))
		}
	}
	return asJSON(all)
}

// loadProgress asks all live nodes about the load of t and sums up their answers. Reports are
// matched by load id and raft group, so that leftovers of an earlier load do not count. A load that
// is paused or over is described from the catalog alone.
func (s *Service) loadProgress(ctx context.Context, state *catalog.State, t *catalog.Table) ops.TableLoad {
	l := loadOf(t)
	if !l.Running() || l.Paused {
		return ops.TableLoad{Table: t.Name, Load: l, Percent: ops.Unknown, Trouble: l.Error}
	}
	reports := map[[2]int64]ops.ReplicaLoad{} // by group and replica
	for _, answer := range s.tellNodes(ctx, state, "replica.bulk-loads") {
		var some []ops.ReplicaLoad
		_ = json.Unmarshal([]byte(answer), &some) // a silent node has none
		for _, r := range some {
			if r.ID == l.ID {
				reports[[2]int64{r.Group, r.Replica}] = r
			}
		}
	}
	shards := make([][]ops.LoadMember, len(t.Shards))
	for i, p := range t.Shards {
		for _, r := range p.Replicas {
			m := ops.LoadMember{Alive: s.o.Tracker.Alive(r.NodeID), Voting: r.Voting, ReplicaLoad: reports[[2]int64{p.Group, r.ID}]}
			if n := state.Node(r.NodeID); n != nil {
				m.Node = n.RPCAddress
			}
			shards[i] = append(shards[i], m)
		}
	}
	return ops.SumLoad(t.Name, l, shards)
}

// tellNodes runs a remote command on all live nodes at once, and returns the answers in the order
// of state.Nodes. That of a node that is dead, fails or exceeds loadAskTimeout is empty.
func (s *Service) tellNodes(ctx context.Context, state *catalog.State, command string, args ...string) []string {
	ctx, cancel := context.WithTimeout(ctx, loadAskTimeout)
	defer cancel()
	nodes := state.Nodes()
	answers := make([]string, len(nodes))
	var calls sync.WaitGroup
	for i, n := range nodes {
		calls.Go(func() {
			var text base.String
			if s.o.Tracker.Alive(n.ID) && s.o.Caller.Call(ctx, n.RPCAddress, remoteCommand, &admin.Command{Cmd: command, Arguments: args}, &text) == nil {
				answers[i] = text.V
			}
		})
	}
	calls.Wait()
	return answers
}

// DriveBulkLoads moves loads from state to state while this server leads, in the background until Close.
func (s *Service) DriveBulkLoads() { s.done.Go(func() { s.driveLoads(s.ctx) }) }

// driveLoads polls while any load is active and otherwise sleeps until the catalog changes. It
// keeps no state of its own, so a new leader continues where the old one stopped.
func (s *Service) driveLoads(ctx context.Context) {
	for ; ctx.Err() == nil; wait.Sleep(ctx, loadPoll) {
		changed, state, idle := s.o.Group.Changed(), s.o.Group.State(), true
		for _, t := range state.Tables() {
			if l := loadOf(t); t.Status == catalog.StatusAvailable && l.Running() && !l.Paused {
				idle = false
				s.driveLoad(ctx, state, t)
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

// driveLoad advances a load by one step: from staging to ingesting to succeeded, or to failed. The
// update is conditional (see setLoad), so it cannot overwrite a concurrent pause or cancellation.
func (s *Service) driveLoad(ctx context.Context, state *catalog.State, t *catalog.Table) {
	if !s.o.Group.IsLeader() {
		return
	}
	sum := s.loadProgress(ctx, state, t)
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
		s.tellNodes(ctx, state, "replica.ingest", string(orders))
		return
	default:
		return
	}
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	if err := s.setLoad(ctx, t, l); err != nil {
		s.log.WithError(err).WithField("table", t.Name).Debug("bulk load keeps its state until the next round")
	}
}
