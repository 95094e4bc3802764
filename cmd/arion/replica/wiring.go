package replica

import (
	"context"
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"time"

	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/front/httpapi"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/internal/disks"
	"github.com/arionkv/arion/internal/identity"
	"github.com/arionkv/arion/internal/listen"
	"github.com/arionkv/arion/internal/obs"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/console"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/jobs"
	"github.com/arionkv/arion/replica/shard"
	"github.com/arionkv/arion/replica/storage"
)

// knownShare determines the size of the apply.Known cache, which is the setting replica.block_cache divided by
// this number. The apply.Known cache uses memory in addition to the block cache, and is not allocated until a
// table has a change feed. With a 256 MB block cache, it has room for a million keys.
const knownShare = 16

// openTimeout limits how long opening a replica waits for the shard's previous replica on this node to close.
const openTimeout = 30 * time.Second

// replayTimeout replaces openTimeout for a replica that may have to replay archived changes.
const replayTimeout = 24 * time.Hour

// opener returns the function that the host calls to open a replica. All replicas share one apply.Known
// cache, so its limit applies to the whole node.
func (s *Server) opener(deps Deps, scheduler *jobs.Scheduler, disk *storage.Disk) (host.OpenFunc, error) {
	metrics, err := shard.NewMetrics(deps.Registry)
	if err != nil {
		return nil, err
	}
	known := apply.NewKnown(int64(s.cfg.Replica.BlockCache) / knownShare)
	return func(a *arion.ReplicaAssignment, dir string, replay shard.Replay, hooks host.Hooks) (*shard.Shard, error) {
		limit := openTimeout
		if replay != nil {
			limit = replayTimeout
		}
		ctx, cancel := context.WithTimeout(context.Background(), limit)
		defer cancel()
		return shard.Open(ctx, shard.Options{
			Assignment: a, Dir: dir, ParentDir: parentDir(a, dir), Raft: s.raft, Opener: deps.Opener, Clock: s.clock,
			Metrics: metrics, Limiter: scheduler.Pacer(jobs.Repair), CompareRate: scheduler.Pacer(jobs.Compare), Known: known,
			Log:             deps.Log.WithField("component", "shard"),
			Changed:         hooks.Changed,
			Configure:       hooks.Configure,
			HasRoom:         func(bytes int64) bool { return disk.KeepsReserve(dir, bytes) },
			Replay:          replay,
			ReadIndexOnly:   s.cfg.Replica.ReadConsistency == config.ReadIndex,
			SnapshotEntries: uint64(s.cfg.Raft.SnapshotEntries),
		})
	}, nil
}

// openConsole creates the component that serves operators' requests for statistics and settings.
func (s *Server) openConsole(deps Deps) {
	memory, _ := deps.Opener.(console.Memory)
	s.console = console.New(console.Options{
		Host: s.host, Config: s.cfg, Log: deps.Log.WithField("component", "console"), Gatherer: deps.Registry, Memory: memory,
	})
}

// parentDir returns the directory of the parent replica from which a shard created by a split takes its
// initial data. It returns "" if the assignment has no parent.
func parentDir(a *arion.ReplicaAssignment, dir string) string {
	if a.Base == nil {
		return ""
	}
	return shard.DirOf(filepath.Dir(dir), a.TableID, a.Base.Parent, a.Base.ParentReplicaID, a.Base.ParentGroup)
}

// http returns the node's HTTP handler, which serves the paths common to all servers and those of a replica
// server.
func (s *Server) http(deps Deps) http.Handler {
	h := obs.NewHTTP(obs.HTTPOptions{
		Registry: deps.Registry, Ready: s.Ready, Notes: s.host.Failed, Version: version.Release, GitCommit: version.Commit(),
	})
	if deps.Console != nil {
		h.RouteConsole(deps.Console)
	}
	h.Route("/replica/data_version", "data version of a table's shards on this server: ?app_id=N",
		http.HandlerFunc(s.dataVersion))
	options := httpapi.Options{
		Gate: s.gate, Router: s.router, Now: s.clock.Now, MaxBytes: int64(s.cfg.RPC.MaxInFlightBytes),
		ClusterID: s.host.ClusterID,
	}
	if pages, ok := deps.Console.(interface{ TableAPI() http.Handler }); ok {
		options.Admin = pages.TableAPI()
	}
	records := httpapi.New(options)
	h.Route(listen.RecordsPath, "records API, described at /api/v1/openapi.yaml", records)
	return records.Before(s.console.HTTP(h))
}

// dataVersion serves the format version of each shard's stored values. Admin tools compare these versions
// between clusters before copying data.
func (s *Server) dataVersion(w http.ResponseWriter, r *http.Request) {
	id, err := strconv.ParseInt(r.URL.Query().Get("app_id"), 10, 32)
	if err != nil {
		http.Error(w, "app_id must be a table id", http.StatusBadRequest)
		return
	}
	versions := map[string]map[string]string{}
	s.host.Each(func(table, index int32, _ *host.Replica) {
		if table == s.host.OwnID(int32(id)) {
			versions[strconv.Itoa(int(index))] = map[string]string{"data_version": "1"}
		}
	})
	if len(versions) == 0 {
		http.Error(w, fmt.Sprintf("app_id=%d has no shard on this node", id), http.StatusNotFound)
		return
	}
	obs.WriteJSON(w, http.StatusOK, versions)
}

// removeLog deletes the raft log of a replica that is no longer assigned to this node.
func (s *Server) removeLog(group, replicaID int64) error {
	ctx, cancel := context.WithTimeout(context.Background(), openTimeout)
	defer cancel()
	return shard.RemoveLog(ctx, s.raft, group, replicaID)
}

// openDisks locates the node's disks and sets up its raft directory. It must run before the raft log is
// opened; otherwise an unmounted disk would cause a new, empty log to be created.
func (s *Server) openDisks(id identity.Identity) (*disks.Layout, error) {
	if err := disks.PlaceLog(s.cfg.Node.Dir, s.cfg.Replica.LogDir, len(id.Lives) > 0); err != nil {
		return nil, err
	}
	return disks.Open(s.cfg.Node.Dir, id.NodeID, s.cfg.Replica.DataDirs.List())
}
