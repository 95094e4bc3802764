package aerospike

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/sirupsen/logrus"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/bins/txn"
	"github.com/arionkv/arion/replica/inventory"
)

const (
	// resolveInterval is the least time between two searches for overdue transactions.
	resolveInterval = time.Second
	// searchShare is the ratio of the pause between searches to the duration of the last one.
	// Searches can be slow, because they skip the tombstones of all locks since the last
	// compaction.
	searchShare = 20
)

// resolver finishes the overdue transactions in the shards that this node leads. It sends commands as
// a client does. All of them may be repeated, so whatever fails is left to the next search.
type resolver struct {
	worker  *session // without a connection
	cancel  context.CancelFunc
	running sync.WaitGroup
}

func startResolver(f *Front) *resolver {
	ctx, cancel := context.WithCancel(context.Background())
	r := &resolver{worker: &session{front: f, who: auth.Server, remote: f.o.Address}, cancel: cancel}
	r.running.Go(func() { r.run(ctx) })
	return r
}

func (r *resolver) close() {
	r.worker.stopping.Store(true)
	r.cancel()
	r.running.Wait()
}

// run searches for overdue transactions until ctx ends. The pause grows with the cost of a search,
// up to the default transaction timeout.
func (r *resolver) run(ctx context.Context) {
	f := r.worker.front
	task := f.o.Router.Tasks().Task(tasks.Transactions, "model bins")
	for pause := resolveInterval; wait.Sleep(ctx, pause); {
		began := time.Now()
		all, err := f.o.Inventory.Overdue()
		if err != nil {
			f.throttledError(err, "failed to list overdue transactions")
		}
		pause = min(max(resolveInterval, searchShare*time.Since(began)), txn.DefaultTimeoutSec*time.Second)
		for _, o := range all {
			log := f.o.Log.WithFields(logrus.Fields{"table": o.Table, "lock_holders": len(o.Locks), "monitors": len(o.Monitors)})
			f.throttle.Log(log, logrus.InfoLevel, "overdue", "finishing transactions that are past their deadline")
			r.resolveLocks(o)
			r.resolveMonitors(o)
			if err == nil && len(o.Locks) > 0 {
				err = fmt.Errorf("abandoned transactions still hold locks in table %s", o.Table)
			}
		}
		task.Report(err)
	}
}

// roll is a command of the resolver. To roll a monitor back fences it; to roll it forward retires it.
type roll struct {
	digest    []byte
	direction byte   // a bit of Info4
	id        uint64 // of the transaction that has the lock; 0 for a monitor
}

// resolveLocks releases overdue locks. It first fences each transaction's monitor, which aborts the
// transaction unless it has committed, and so yields a final decision. A missing monitor counts as
// aborted. Locks whose monitor gave no decision are left for the next search.
func (r *resolver) resolveLocks(o inventory.Overdue) {
	var ids []uint64
	var fences, rolls []roll
	for id := range o.Locks {
		ids, fences = append(ids, id), append(fences, roll{aerospike.MonitorDigest(id), aerospike.Info4RollBack, 0})
	}
	for i, code := range r.send(o.TableID, fences) {
		switch id := ids[i]; code {
		case txn.Committed:
			rolls = appendRolls(rolls, o.Locks[id], aerospike.Info4RollForward, id)
		case txn.Aborted, txn.Expired:
			rolls = appendRolls(rolls, o.Locks[id], aerospike.Info4RollBack, id)
		}
	}
	r.send(o.TableID, rolls)
}

// resolveMonitors fences the open monitors, and retires the committed ones whose records can all be
// rolled forward. Only a monitor that was read as committed is known to list all its records.
func (r *resolver) resolveMonitors(o inventory.Overdue) {
	var ends []roll
	for digest, m := range o.Monitors {
		if m.State == txn.StateOpen {
			ends = append(ends, roll{digest[:], aerospike.Info4RollBack, 0})
			continue
		}
		records := slices.Collect(slices.Chunk(m.Digests, aerospike.DigestLen))
		codes := r.send(o.TableID, appendRolls(nil, records, aerospike.Info4RollForward, m.ID))
		if slices.ContainsFunc(codes, func(code uint8) bool { return code != aerospike.OK }) {
			break // a shard is away: to wait for it once per monitor would hold up the locks of others
		}
		ends = append(ends, roll{digest[:], aerospike.Info4RollForward, 0})
	}
	r.send(o.TableID, ends)
}

func appendRolls(dst []roll, digests [][]byte, direction byte, id uint64) []roll {
	for _, digest := range digests {
		dst = append(dst, roll{digest, direction, id})
	}
	return dst
}

// send returns a result code for each roll. It selects the table by id, because a swap can reassign its name.
func (r *resolver) send(table int32, rolls []roll) (codes []uint8) {
	f := r.worker.front
	for part := range slices.Chunk(rolls, rowsAtOnce) {
		commands := make([]*command, len(part))
		for i := range part {
			commands[i] = r.command(table, part[i])
		}
		r.worker.run(commands, time.Now(), ownTimeout)
		for _, c := range commands {
			codes = append(codes, c.answer[resultAt])
			f.release(c)
		}
		r.worker.settle()
	}
	return codes
}

// command builds the command for a roll. During shutdown it is refused in advance, so that close
// does not wait for the remaining rolls to be executed.
func (r *resolver) command(table int32, what roll) *command {
	c := r.worker.front.newCommand(r.worker)
	c.request = aerospike.Message{Info2: aerospike.Info2Write, Info4: what.direction}
	c.request.AddTxn(aerospike.Txn{ID: what.id})
	if what.id == 0 {
		c.request.AddField(aerospike.FieldSet, []byte(aerospike.MonitorSet))
	}
	if code := c.read(what.digest, nil); code != aerospike.OK {
		c.refuse(code)
	} else if r.worker.stopping.Load() {
		c.refuse(aerospike.Unavailable)
	} else {
		c.txn.table = table
	}
	return c
}
