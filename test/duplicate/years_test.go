package duplicate

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/mem"
	"github.com/arionkv/arion/test/cluster"
	"github.com/arionkv/arion/test/skip"
)

// The test runs the daily routines of three years, and compares what the clusters hold after the first year and after
// the third. docs/design/0075-what-accumulates.md lists what may grow.
func TestThreeYears(t *testing.T) {
	skip.IfShort(t)
	const year = 365
	cluster.Simulate(t, 1, func(t *testing.T, w *cluster.World) {
		active, standby := startMeasuredSite(t, w, "active"), startMeasuredSite(t, w, "standby")
		for name, model := range map[string]string{"records": "records", "sets": "bins"} {
			active.create("plain_"+name, model, 1)
			active.create(name, model, 2)
			standby.create(name, model, 1)
			active.run("dup add %s --to %s", name, standby.MetaList())
		}
		active.run("envs set changes.keep 3600 --table plain_records")
		active.run("envs set changes.keep 3600 --table records")

		var firstYear map[string]int
		for today := 1; today <= 3*year; today++ {
			active.routines(today)
			standby.awaitRecords("records", dated(today))
			standby.awaitSets("sets", dated(today))
			pass(day, active.site, standby.site)
			if today == year {
				firstYear = holdings(active, standby)
			}
		}
		for name, now := range holdings(active, standby) {
			t.Logf("%s: %d, then %d", name, firstYear[name], now)
			allowed := firstYear[name] + firstYear[name]/20 + 2*year*perDroppedTable[name]
			assert.LessOrEqual(t, now, allowed, name)
		}
	})
}

// perDroppedTable is what the manual allows to remain of a table with one replica: a note in the catalog that it was
// purged, and an empty file that keeps the replica from starting again.
var perDroppedTable = map[string]int{"bytes in the catalog of active": 12, "files of active": 1}

func dated(day int) string { return fmt.Sprintf("day%04d", day) }

// routines writes today's records and removes yesterday's. The duplicated and the plain tables take turns for the index
// and the consumer group.
func (s *measuredSite) routines(today int) {
	name, yesterday := dated(today), dated(today-1)
	for _, kind := range []string{"", "plain_"} {
		s.put(kind+"records", name)
		require.NoError(s.t, s.wipe(kind+"records", yesterday), name)
		s.putInSet(kind+"sets", name, 1)
		require.NoError(s.t, s.truncate(kind+"sets", yesterday), name)
	}
	tables := []string{"records", "plain_records"}
	s.run("table create %s -r 1 --partitions 2 --shards 1", name)
	s.run("index create %s %s n --no_wait", tables[today%2], name)
	s.run("grant %s reader %[1]s", name)
	s.run("group create %s --table %s", name, tables[today%2])
	s.run("backup create file:%s %s --name %[1]s", name, tables[today%2])
	if today > 1 {
		s.run("table drop %s --reserve 1s", yesterday)
		s.run("index drop %s %s", tables[1-today%2], yesterday)
		s.run("user drop %s", yesterday)
		s.run("group delete %s --table %s", yesterday, tables[1-today%2])
	}
	if today > 7 {
		backup := filepath.Join(s.BackupDir(), dated(today-7))
		require.DirExists(s.t, filepath.Join(backup, "backups"))
		require.NoError(s.t, os.RemoveAll(backup))
	}
	if today%7 == 0 {
		s.emptyTrash()
	}
}

// emptyTrash stands in for the hourly timer that ages the trash, which Cluster.Skip does not run.
func (s *site) emptyTrash() { s.run("remote_command -t replica-server replica.empty-trash yes") }

// measuredSite is a site that keeps track of its open engines.
type measuredSite struct {
	*site
	name    string
	engines sync.Map // of *trackedEngine
}

type trackedEngine struct {
	*mem.Engine
	of *measuredSite
}

func (e *trackedEngine) Close() error {
	e.of.engines.Delete(e)
	return e.Engine.Close()
}

// Open implements engine.Opener.
func (s *measuredSite) Open(dir string, o engine.Options) (engine.Engine, error) {
	opened, err := mem.Opener{}.Open(dir, o)
	if err != nil {
		return nil, err
	}
	e := &trackedEngine{opened.(*mem.Engine), s}
	s.engines.Store(e, nil)
	return e, nil
}

func startMeasuredSite(t *testing.T, w *cluster.World, name string) *measuredSite {
	s := &measuredSite{name: name}
	s.site = startSite(t, w, cluster.Options{
		Name: name, Opener: func(string) engine.Opener { return s },
		Change: func(_ string, cfg *config.Config) { cfg.Raft.SnapshotEntries = 200 },
	})
	return s
}

// holdings measures everything that might accumulate, once the background work has finished.
func holdings(sites ...*measuredSite) map[string]int {
	time.Sleep(3 * time.Minute)
	all := map[string]int{}
	for _, s := range sites {
		s.emptyTrash()
		s.engines.Range(func(e, _ any) bool {
			all["open shards of "+s.name]++
			all["bytes in the shards of "+s.name] += e.(*trackedEngine).compactedBytes()
			return true
		})
		for _, server := range s.Names() {
			require.NoError(s.t, fsys.WalkDir(s.Dir(server), func(path string, _ fs.DirEntry, err error) error {
				all["files of "+s.name]++
				if filepath.Base(path) == "catalog.copy" {
					catalog, err := fsys.ReadFile(path)
					all["bytes in the catalog of "+s.name] = len(catalog)
					return err
				}
				return err
			}))
		}
		require.Contains(s.t, all, "bytes in the catalog of "+s.name)
		snapshot, err := admin.New(s.client).Snapshot(s.t.Context(), admin.Detail{Metrics: true})
		require.NoError(s.t, err)
		for _, server := range append(snapshot.Metas, &snapshot.Nodes[0].Server) {
			for _, samples := range server.Metrics.Samples {
				all["metric series of "+s.name] += len(samples)
			}
		}
	}
	all["goroutines"] = runtime.NumGoroutine()
	return all
}

func (e *trackedEngine) compactedBytes() (size int) {
	t := e.of.t
	require.NoError(t, e.Compact(t.Context(), engine.CompactOptions{To: engine.LogPrefix}))
	it, err := e.NewIter(engine.IterOptions{})
	require.NoError(t, err)
	defer it.Close()
	for page := new(engine.Page); ; size += page.Bytes() {
		require.NoError(t, it.Next(1000, 1<<20, page))
		if page.Len() == 0 {
			return size
		}
	}
}
