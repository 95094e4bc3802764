package backups

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/panics"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/meta/catalog"
	"github.com/arionkv/arion/meta/peer"
)

const (
	askTimeout   = 15 * time.Second
	probeTimeout = 3 * time.Second // less than the shell waits for a command
	askEvery     = 500 * time.Millisecond
	// maxTries is how often a shard is begun anew before the backup is given up.
	maxTries = 20
	tryPause = 5 * time.Second
)

// make runs one backup of plan p and writes its manifest. Tables that have disappeared are noted in
// r.missing, and fail the backup only if none is left.
func (k *Scheduler) make(ctx context.Context, p plan.Plan, r *run) (_ *backup.Manifest, err error) {
	defer panics.Contain("backup", func() { err = panics.ErrInternal })
	at, err := k.Check(ctx, p.To)
	if err != nil {
		return nil, err
	}
	unlock, err := k.locks.lock(ctx, at, shared)
	if err != nil {
		return nil, err
	}
	defer unlock()
	state := k.o.Group.State()
	m := &backup.Manifest{ID: p.Run, Plan: p.Name, Cluster: k.o.Cluster, Modules: state.Modules(), All: len(p.Tables) == 0, Extra: p.Extra}
	if len(p.Tables) == 0 {
		m.Rules = state.Rules().Text()
	}
	homes, transacting := k.homes(ctx, at)
	for _, t := range state.Tables() {
		if t.Status != catalog.StatusAvailable || !covers(p, t.Name) {
			continue
		}
		m.Tables = append(m.Tables, backup.Table{
			Name: t.Name, ID: t.ID, Number: t.Number, Partitions: t.PartitionCount, Replicas: t.ReplicaCount, Envs: t.Envs,
		})
		k.note(r, func(p *plan.Progress) { p.Shards += len(t.Shards) })
	}
	for _, name := range p.Tables {
		if m.Table(name) == nil {
			r.missing = append(r.missing, name)
		}
	}
	whole := m.Tables[:0]
	for _, t := range m.Tables {
		var err error
		k.note(r, func(p *plan.Progress) { r.others = *p })
		r.others.Shards -= len(state.Table(t.ID).Shards)
		if !t.HasTransactions() && !transacting[t.Number] {
			err = k.table(ctx, p, r, &t, homes)
		}
		if err == nil && (t.HasTransactions() || transacting[t.Number]) { // a table of records shows it by its copies
			err = k.wholeTable(ctx, p, r, &t, homes)
		}
		switch {
		case errors.Is(err, errDropped): // the others are worth no less
			r.missing = append(r.missing, t.Name)
			k.countAnew(r, 0)
		case err != nil:
			return nil, fmt.Errorf("table %s: %w", t.Name, err)
		default:
			whole = append(whole, t)
		}
	}
	if m.Tables = whole; len(whole) == 0 && len(r.missing) > 0 {
		return nil, fmt.Errorf("there is no table %s", strings.Join(r.missing, ", "))
	}
	m.Ended = k.o.Now()
	if err := m.Whole(ctx, at, k.o.Stores.Key); err != nil {
		return nil, err
	}
	m.Catalog, err = k.ensureCatalog(ctx, at, p.To)
	if err != nil {
		r.warning = "the catalog could not be written to the backup location, so a restore may not recognise renamed or " +
			"swapped tables: " +
			err.Error()
	}
	return m, m.Write(ctx, at)
}

// ensureCatalog returns the name of the cluster's catalog in a place. A first backup may end before the watcher has
// written one. It returns the name after a failure too, so that verification fails until the catalog exists.
func (k *Scheduler) ensureCatalog(ctx context.Context, at store.Store, url string) (string, error) {
	state := k.o.Group.State()
	var c plan.Catalog
	k.update(&c, state, url, false)
	return backup.EnsureCatalog(ctx, at, state.Settings.ClusterID, c)
}

// errDropped: the table is gone.
var errDropped = errors.New("it was dropped during the backup")

// home identifies a shard across backups.
type home struct {
	number int64 // of the table
	shard  int32
}

// homes returns the node from which each shard was last backed up. Using it again keeps the backup
// incremental, since replicas do not have the same files. This is only an optimization, so errors
// are ignored.
// transacting has the numbers of the tables of records that are known to have had transactions.
func (k *Scheduler) homes(ctx context.Context, at store.Store) (out map[home]string, transacting map[int64]bool) {
	out, transacting = map[home]string{}, map[int64]bool{}
	ids, err := backup.IDs(ctx, at)
	if err != nil {
		return out, transacting
	}
	for _, id := range ids[max(0, len(ids)-homesFrom):] { // later ones win
		m, err := backup.Read(ctx, at, id)
		if err != nil {
			continue
		}
		for _, t := range m.Tables {
			for _, s := range t.Shards {
				out[home{t.Number, s.Number}] = s.Node
				transacting[t.Number] = transacting[t.Number] || s.Transacts
			}
		}
	}
	return out, transacting
}

// homesFrom is how many recent backups homes reads. The last one is not enough, because plans for
// different tables may share a store.
const homesFrom = 8

// table copies all shards of a table, also those that splits make meanwhile.
func (k *Scheduler) table(ctx context.Context, p plan.Plan, r *run, t *backup.Table, homes map[home]string) error {
	for waits := 0; ; {
		now := k.o.Group.State().Table(t.ID)
		if now == nil || now.Status != catalog.StatusAvailable {
			return errDropped
		}
		var missing []int32
		for i := range now.Shards {
			if !slices.ContainsFunc(t.Shards, func(s backup.Shard) bool { return s.Number == int32(i) }) {
				missing = append(missing, int32(i))
			}
		}
		if len(missing) == 0 {
			t.Partitions = now.PartitionCount // they may have been doubled, and shards cut finer
			if err := covered(t); err == nil || !now.Splitting() || waits == maxTries {
				return err
			}
			waits++ // a parent has given slots away, and the catalog does not have the child yet
			wait.Sleep(ctx, tryPause)
			continue
		}
		var work panics.WaitGroup
		var mu sync.Mutex
		var errs []error
		k.note(r, func(p *plan.Progress) { p.Shards = r.others.Shards + len(now.Shards) })
		for _, i := range missing {
			work.Go(func() {
				s, err := k.shard(ctx, p, r, t, i, homes[home{t.Number, i}])
				mu.Lock()
				defer mu.Unlock()
				if err != nil {
					errs = append(errs, fmt.Errorf("shard %d: %w", i, err))
					return
				}
				t.Shards = append(t.Shards, *s)
			})
		}
		work.Wait()
		if len(errs) > 0 {
			return errors.Join(errs...)
		}
	}
}

// covered sorts the saved shards and checks that they cover all slots. A parent saved before a
// split overlaps the child saved after it; the parent's range is then trimmed, since the child has
// the newer data.
func covered(t *backup.Table) error {
	slices.SortFunc(t.Shards, func(a, b backup.Shard) int { return int(a.Slots.From) - int(b.Slots.From) })
	next := uint32(0)
	for i := range t.Shards {
		s := &t.Shards[i]
		if i+1 < len(t.Shards) {
			s.Slots.To = min(s.Slots.To, t.Shards[i+1].Slots.From)
		}
		if s.Slots.From != next {
			return fmt.Errorf("no shard covers slot %d", next)
		}
		next = s.Slots.To
	}
	if next != key.SlotCount {
		return fmt.Errorf("no shard covers slot %d", next)
	}
	return nil
}

func (k *Scheduler) note(r *run, change func(*plan.Progress)) {
	k.mu.Lock()
	change(&r.Progress)
	k.mu.Unlock()
}

// countAnew forgets the progress of the present table, except for the bytes that were sent.
func (k *Scheduler) countAnew(r *run, shards int) {
	k.note(r, func(p *plan.Progress) {
		p.Shards, p.Finished, p.Done, p.Total, p.Moved = r.others.Shards+shards, r.others.Finished, r.others.Done, r.others.Total, r.others.Moved
	})
}

// shard backs up one shard, making up to maxTries attempts on different replicas. before is the
// node that was used last time, or "".
func (k *Scheduler) shard(ctx context.Context, p plan.Plan, r *run, t *backup.Table, number int32, before string) (*backup.Shard, error) {
	var last error
	failures, moved := map[string]int{}, false // by node
	for range maxTries {
		node, index, err := k.choose(ctx, t.ID, number, before, failures)
		if errors.Is(err, errDropped) {
			return nil, err
		}
		if err == nil && before != "" && node != before && !moved {
			moved = true
			k.note(r, func(p *plan.Progress) { p.Moved++ })
		}
		if err == nil {
			var s *backup.Shard
			if s, err = k.copied(ctx, r, node, &arion.BackupRequest{URL: p.To, Backup: p.Run, TableID: t.ID, Shard: number, Index: index}); err == nil {
				k.note(r, func(p *plan.Progress) { p.Finished++ })
				return s, nil
			}
			failures[node]++
			err = fmt.Errorf("on %s: %w", node, err)
		}
		last = err
		k.note(r, func(p *plan.Progress) { p.Trouble = fmt.Sprintf("%s.%d: %v", t.Name, number, err) })
		if wait.Sleep(ctx, tryPause); ctx.Err() != nil {
			return nil, ctx.Err()
		}
	}
	return nil, last
}

// choose picks the node to copy a shard from. Among those with the fewest failures it prefers
// before, which keeps the backup incremental, and then a follower. It also returns the log index,
// obtained from the leader, that the copy must include, so that a lagging follower does not produce
// a stale backup.
func (k *Scheduler) choose(ctx context.Context, table, number int32, before string, failures map[string]int) (node string, index int64, err error) {
	state := k.o.Group.State()
	t := state.Table(table)
	if t == nil || !t.Live() || int(number) >= len(t.Shards) {
		return "", 0, errDropped
	}
	serving, leader := k.serving(state, t, number)
	if leader == "" {
		return "", 0, errors.New("it has no leader")
	}
	resp, err := k.ask(ctx, leader, &arion.BackupRequest{TableID: table, Shard: number})
	if err != nil {
		return "", 0, fmt.Errorf("leader %s: %w", leader, err)
	}
	dislike := map[string]int{leader: 1}
	dislike[before] = -1
	return slices.MinFunc(serving, func(a, b string) int { return cmp.Or(failures[a]-failures[b], dislike[a]-dislike[b]) }), resp.Index, nil
}

// serving gives the addresses of the settled replicas that are at work, and that of their leader, if there is one.
func (k *Scheduler) serving(state *catalog.State, t *catalog.Table, shard int32) (all []string, leader string) {
	for _, replica := range t.Shards[shard].Replicas {
		n := state.Node(replica.NodeID)
		report := k.o.Tracker.Report(replica.NodeID, t.ID, shard, replica.ID)
		if n == nil || !k.o.Tracker.Alive(n.ID) || !replica.Settled() || report == nil || report.State != arion.ReplicaState_SERVING {
			continue
		}
		all = append(all, n.RPCAddress)
		if report.LeaderReplicaID == replica.ID {
			leader = n.RPCAddress
		}
	}
	return all, leader
}

// copied starts a shard's upload on node and polls by repeating the request until the reply carries
// the shard's manifest. It gives up at once on an error reply, and after four unanswered calls in a
// row.
func (k *Scheduler) copied(ctx context.Context, r *run, node string, q *arion.BackupRequest) (*backup.Shard, error) {
	told := arion.BackupResponse{}
	failures := 0
	for began := time.Now(); ; {
		pause := askEvery
		resp, err := k.ask(ctx, node, q)
		switch {
		case err != nil:
			if failures++; failures > 3 || resp != nil {
				k.told(r, &told, &arion.BackupResponse{SentBytes: told.SentBytes}) // the next try counts anew
				return nil, err
			}
		case len(resp.Manifest) > 0:
			s := new(backup.Shard)
			if err := json.Unmarshal(resp.Manifest, s); err != nil {
				return nil, err
			}
			k.told(r, &told, resp)
			return s, nil
		default:
			failures, pause = 0, wait.PollDelay(began, askEvery)
			k.told(r, &told, resp)
		}
		if !wait.Sleep(ctx, pause) {
			return nil, ctx.Err()
		}
	}
}

// told adds what is new since the last answer.
func (k *Scheduler) told(r *run, before, now *arion.BackupResponse) {
	k.note(r, func(p *plan.Progress) {
		p.Done += now.DoneBytes - before.DoneBytes
		p.Total += now.TotalBytes - before.TotalBytes
		p.Sent += now.SentBytes - before.SentBytes
	})
	*before = *now
}

// ask sends one backup request. An error with a non-nil response was reported by the node; with a
// nil response, the call itself failed.
func (k *Scheduler) ask(ctx context.Context, node string, q *arion.BackupRequest) (*arion.BackupResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	resp := arion.NewBackupResponse()
	if err := k.o.Caller.Call(ctx, node, frame.RPCArionBackup, q, resp); err != nil {
		return nil, err
	}
	if resp.Err.Code() != code.OK {
		return resp, errors.New(resp.Hint)
	}
	return resp, nil
}

const probeDir = "probe/"

// Check opens a backup store, probes that the live nodes see the same storage, and claims it for this
// cluster. Otherwise a path that is not a shared mount would scatter a backup over the nodes' local
// disks. The claim comes last, since archivers take it as the sign of a shared directory. A directory that
// has held backups is not claimed a second time.
func (k *Scheduler) Check(ctx context.Context, url string) (store.Store, error) {
	at, err := k.o.Stores.Open(url)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, askTimeout)
	defer cancel()
	if err := k.CheckEndpoint(ctx, at, url); err != nil {
		return nil, err
	}
	if err := store.CheckKey(ctx, at, store.Mark); err != nil {
		return nil, err
	}
	state := k.o.Group.State()
	owner, err := backup.Owner(ctx, at)
	if err == nil && owner == "" {
		err = k.checkUnmarked(ctx, state, at)
	}
	if err == nil && (owner == "" || owner == k.owner(state)) { // Claim refuses another cluster's store, which gets no probe
		err = k.probeAll(ctx, at, url, state.Nodes())
	}
	if err == nil {
		err = backup.Claim(ctx, at, k.owner(state))
	}
	if err == nil && owner == "" && store.Directory(at) != "" {
		err = at.Remove(ctx, startOver)
	}
	if err != nil {
		return nil, err
	}
	return store.Guard(at), nil
}

// probeAll names the live nodes that do not see the storage of this server, with the error of the first.
func (k *Scheduler) probeAll(ctx context.Context, at store.Store, url string, nodes []*catalog.Node) (first error) {
	var apart []string
	for i, err := range peer.Each(ctx, askTimeout, nodes, func(ctx context.Context, n *catalog.Node) error {
		if n.State == catalog.NodeReplaced || !k.o.Tracker.Alive(n.ID) {
			return nil
		}
		return k.probe(ctx, at, url, n.RPCAddress)
	}) {
		if err != nil {
			apart, first = append(apart, nodes[i].RPCAddress), cmp.Or(first, err)
		}
	}
	if first == nil || errors.Is(first, errOwnRequest) {
		return first
	}
	if strings.Contains(first.Error(), store.ErrOtherKey.Error()) { // a reply carries only the text of an error
		return fmt.Errorf("the meta leader and %s disagree on the encryption key: %w", strings.Join(apart, ", "), first)
	}
	advice := "every server needs credentials for this location"
	if store.Directory(at) != "" {
		advice = "backup.dir must be the same mounted directory on every server"
	}
	return fmt.Errorf("the meta leader and %s do not share access to %s (%s): %w", strings.Join(apart, ", "), url,
		advice, first)
}

// probe writes a file to the store and has a node remove it, which shows that both see the same
// storage.
func (k *Scheduler) probe(ctx context.Context, at store.Store, url, node string) error {
	content := []byte(rand.Text())
	name := probeDir + rand.Text()
	if err := at.Put(ctx, name, int64(len(content)), bytes.NewReader(content)); err != nil {
		return ownRequest(err)
	}
	asking, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	resp, err := k.ask(asking, node, &arion.BackupRequest{URL: url, Probe: name})
	if resp == nil {
		// It may have died a moment ago, which is no reason to make no backup. If it comes back
		// and writes elsewhere, Manifest.Whole notices.
		k.o.Log.WithError(err).WithField("node", node).Warn("a server has not confirmed that it can reach the backup location")
		return ownRequest(at.Remove(ctx, name))
	}
	if err != nil {
		return errors.Join(err, at.Remove(ctx, name))
	}
	if left, err := at.Has(ctx, name); err != nil || left {
		return cmp.Or(ownRequest(err), errors.New("a test file that the server deleted is still visible"))
	}
	return nil
}

var errOwnRequest = errors.New("the meta leader's own request to the backup location failed")

// ownRequest marks an error of a probe for which the probed node is not to blame. It returns nil for nil.
func ownRequest(err error) error {
	if err == nil {
		return nil
	}
	return fmt.Errorf("%w: %w", errOwnRequest, err)
}
