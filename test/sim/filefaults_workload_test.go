package sim

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/cmd/arion/replica"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/linear"
)

// workloadFiles are parts of the paths that the workload must write.
var workloadFiles = []string{
	"node.json", "obeyed.json", "settings.json", "peers.json", "MANIFEST", "spare-", "removed/", "replica.json",
	"CURRENT", "staging-", "load-", "base-", "pin-", "db-N.tmp", "trash", "meta.json", "heard.json",
}

// A fileWorkload runs on one meta server and on tables with one replica, so that no second copy can hide a loss.
type fileWorkload struct {
	*site
	*injector
	t       *testing.T
	client  *client.Client
	written map[string]string // the acknowledged values, by hash key
}

// A workloadStep can be repeated after an error.
type workloadStep struct {
	name string
	run  func(context.Context) error
}

func (w *fileWorkload) steps() []workloadStep {
	return []workloadStep{
		{"start", w.connect},
		{"create", w.createTables},
		{"fill", w.fillSegment},
		{"load", w.load},
		{"split", w.split},
		{"drop", w.drop},
		{"move", w.move},
		{"trash", w.emptyTrash},
		{"restart", func(context.Context) error { return w.stopAll() }},
		{"join", w.addMeta},
	}
}

// runFileWorkload runs the workload with a fault, and then cuts the power. After ENOSPC, it first runs all remaining
// steps up to the restart, to find late effects. After the other errors, it runs none, because they could repair a
// missing sync.
func runFileWorkload(t *testing.T, fault fileFault) *injector {
	i := &injector{fault: fault, counts: map[fileOp]int{}}
	realScale.use()
	dog := startWatchdog()
	defer dog.stop()
	cluster.Simulate(t, uint64(crc32.ChecksumIEEE([]byte(fault.String()))), func(t *testing.T, world *cluster.World) {
		go dog.feed(t.Context())
		w := newFileWorkload(t, world, i)
		for _, step := range w.steps() {
			w.begin(step.name)
			w.complete(step.name, step.run)
			w.complete("write after "+step.name, w.write)
			if w.hasStruck() && (fault.err != syscall.ENOSPC || step.name == "restart") {
				break
			}
		}
		w.complete("read", w.read)
		for _, name := range w.Names() {
			w.Disk(name).Inject(nil)
		}
		w.PowerOff(w.present("")...)
		w.complete("read after a power failure", w.read)
		w.complete("write after a power failure", w.write)
	})
	return i
}

func newFileWorkload(t *testing.T, world *cluster.World, i *injector) *fileWorkload {
	s := &site{servers: []string{"meta1", "replica1"}}
	s.Cluster = world.Start(cluster.Options{
		Replicas: 2, Stopped: true, Log: serverLog(),
		Change: func(_ string, c *config.Config) { c.Raft.SnapshotEntries = 8 }, // for frequent flushes
		Deps:   func(_ string, deps *replica.Deps) { deps.ReadTable = readLoadFile },
	})
	s.Log().AddHook(failOnPanic{t})
	for _, name := range s.Names() {
		i.attach(s, name)
	}
	return &fileWorkload{site: s, injector: i, t: t, written: map[string]string{}}
}

// complete repeats a step until it succeeds. After an I/O error, it may restart the servers once.
func (w *fileWorkload) complete(what string, step func(context.Context) error) {
	err := w.retry(step)
	if err != nil && w.fault.err == syscall.EIO {
		w.t.Logf("restarting, because %s fails: %v", what, err)
		_ = w.stopAll() // it may report the fault
		err = w.retry(step)
	}
	require.NoError(w.t, err, what)
}

func (w *fileWorkload) retry(step func(context.Context) error) (err error) {
	const attemptTime, pause = 15 * time.Second, 500 * time.Millisecond
	for deadline := time.Now().Add(settleBound); time.Now().Before(deadline); time.Sleep(pause) {
		w.startAll()
		ctx, cancel := context.WithTimeout(w.t.Context(), attemptTime)
		err = step(ctx)
		cancel()
		if err == nil {
			break
		}
	}
	return err
}

// startAll starts the servers that are not running. Only a start that the fault strikes may fail.
func (w *fileWorkload) startAll() {
	for _, name := range w.present("") {
		for !w.Running(name) {
			struckBefore := w.hasStruck()
			err := w.TryRestart(name)
			if struckBefore || !w.hasStruck() {
				require.NoError(w.t, err, "start %s", name)
			}
		}
	}
}

func (w *fileWorkload) stopAll() (err error) {
	for _, name := range slices.Backward(w.present("")) {
		err = errors.Join(err, w.TryStop(name))
	}
	return err
}

func (w *fileWorkload) command(ctx context.Context, format string, args ...any) error {
	if said := w.ask(ctx, format, args...); !said.ok() {
		return errors.New(said.String())
	}
	return nil
}

func (w *fileWorkload) connect(ctx context.Context) error {
	if err := errors.Join(w.Ready("meta1"), w.Ready("replica1")); err != nil {
		return err
	}
	c, err := client.Open(ctx, w.Metas(), w.ClientOptions()...)
	if err == nil {
		w.client, w.admin = c, admin.New(c)
		w.t.Cleanup(func() { c.Close() })
	}
	return err
}

func (w *fileWorkload) createTables(ctx context.Context) error {
	for _, table := range []string{"kept", "dropped"} {
		if err := w.command(ctx, "create %s -p 2 -r 1 -e storage.shards=1", table); err != nil {
			return err
		}
	}
	w.begin("write")
	return w.store(ctx)
}

// write stores further records, once the table exists.
func (w *fileWorkload) write(ctx context.Context) error {
	if len(w.written) == 0 {
		return nil
	}
	return w.store(ctx)
}

// store writes a new record to each half of the table.
func (w *fileWorkload) store(ctx context.Context) error {
	for _, half := range []key.Slots{{From: 0, To: 0x8000}, {From: 0x8000, To: 0x10000}} {
		hashKey := keysIn(fmt.Sprint("key", len(w.written), "-"), half, 1)[0]
		if err := w.client.Table("kept").Set(ctx, []byte(hashKey), []byte(cellName(0)), []byte(hashKey)); err != nil {
			return err
		}
		w.written[hashKey] = hashKey
	}
	return nil
}

func (w *fileWorkload) read(ctx context.Context) error {
	for _, hashKey := range slices.Sorted(maps.Keys(w.written)) {
		value, err := w.client.Table("kept").Get(ctx, []byte(hashKey), []byte(cellName(0)))
		require.NotErrorIs(w.t, err, client.ErrNotFound, "%s is lost", hashKey)
		if err != nil {
			return err
		}
		require.Equal(w.t, w.written[hashKey], string(value))
	}
	return errors.Join(w.Ready("meta1"), w.Ready("replica1"))
}

// fillSegment writes more than the first segment of the raft log holds, and then enough to truncate the log.
func (w *fileWorkload) fillSegment(ctx context.Context) error {
	value := make([]byte, 900<<10)
	_, _ = rand.NewChaCha8([32]byte{}).Read(value) // never fails
	for i := range 10 {
		if i == 5 {
			value = value[:1]
		}
		if err := w.client.Table("dropped").Set(ctx, []byte("key"), nil, value); err != nil {
			return err
		}
	}
	return nil
}

// load also truncates the log, so that a new replica needs a snapshot.
func (w *fileWorkload) load(ctx context.Context) error {
	info, err := w.admin.GetTable(ctx, "kept")
	if err != nil {
		return err
	}
	switch load, _ := setting.ParseBulkLoad(info.Envs[setting.BulkLoadName]); { // none has no state
	case load.State == setting.LoadSucceeded:
		w.written["loaded"] = "value"
		return nil
	case load.Running():
		return errors.New("the load is running")
	default:
		require.Empty(w.t, load.URL, "the load has failed: %+v", load)
	}
	require.NoError(w.t, writeLoad(filepath.Join(w.BackupDir(), "load"), content{"loaded": linear.Row{"value"}}))
	return errors.Join(errors.New("the load is starting"), w.command(ctx, "bulk_load start kept file:load"))
}

func (w *fileWorkload) split(ctx context.Context) error {
	switch shards := w.ask(ctx, "shard list kept"); len(shards.Rows) {
	case 1:
		return errors.Join(errors.New("the split is starting"), w.command(ctx, "shard split kept.0"))
	case 2:
		return w.read(ctx)
	default:
		return errors.New(shards.String())
	}
}

func (w *fileWorkload) drop(ctx context.Context) error {
	if _, err := w.admin.GetTable(ctx, "dropped"); !errors.Is(err, client.ErrTableNotFound) {
		return errors.Join(errors.New("the table exists"), w.command(ctx, "drop dropped -r 1"))
	}
	return w.holds("shards", 2)
}

// holds checks the number of replicas in a directory of the first server.
func (w *fileWorkload) holds(dir string, want int) error {
	if found := durable.Glob(w.Dir("replica1"), dir+"/*"); len(found) != want {
		return fmt.Errorf("want %d replicas in %s, found %v", want, dir, found)
	}
	return nil
}

func (w *fileWorkload) move(ctx context.Context) error {
	if len(w.Replicas()) == 1 {
		w.servers = append(w.servers, "replica2")
		w.startAll()
	}
	if err := w.Ready("replica2"); err != nil {
		return err
	}
	if err := w.command(ctx, "node drain %s --wait", w.Addr("replica1")); err != nil {
		return err
	}
	return w.holds("shards", 0)
}

// addMeta is the last step, because a second meta server could hide a loss.
func (w *fileWorkload) addMeta(ctx context.Context) error {
	const name = "meta2"
	if !slices.Contains(w.Names(), name) {
		w.Config(w.AddMeta()).Meta.Join = true
		w.attach(w.site, name)
	}
	if !w.ask(ctx, "cluster metas").mentions(w.Addr(name)) {
		return errors.Join(errors.New("the server is not listed"), w.command(ctx, "cluster add_meta %s", w.Addr(name)))
	}
	if len(w.MetaNames()) == 1 {
		w.servers = append(w.servers, name)
		w.startAll()
	}
	said := w.ask(ctx, "cluster metas")
	abstains := func(row map[string]any) bool { return strings.TrimSpace(fmt.Sprint(row["state"])) != "voting" }
	if len(said.Rows) != 2 || slices.ContainsFunc(said.Rows, abstains) {
		return errors.New(said.String())
	}
	return w.Ready(name)
}

// emptyTrash leaves the drained server so little space that it empties its trash.
func (w *fileWorkload) emptyTrash(context.Context) error {
	disk := w.Disk("replica1")
	disk.SetCapacity(disk.Used() + int64(w.Config("replica1").Replica.DiskLowWater)*3/2)
	err := w.holds("trash", 0)
	if err == nil {
		disk.SetCapacity(0)
	}
	return err
}
