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

// knownShare sizes the apply.Known cache as a fraction of replica.block_cache. The memory comes on
// top of the block cache, and is allocated only once a table keeps a change feed. With a block
// cache of 256 MB it has room for a million keys.
const knownShare = 16

// openTimeout bounds the wait for a former replica of the shard to end.
const openTimeout = 30 * time.Second

// replayTimeout replaces openTimeout for a replica that may have to replay archived changes.
const replayTimeout = 24 * time.Hour

// opener returns the function with which the host opens replicas. The apply.Known cache is
// created once here, so its limit applies to the node as a whole.
func (s *Server) opener(deps Deps, scheduler *jobs.Scheduler, disk *storage.Disk) (host.OpenFunc, error) {
	metrics, err := shard.NewMetrics(deps.Registry)
	if err != nil {
		return nil, err
	}
	known := apply.NewKnown(int64(s.cfg.Replica.BlockCache) / knownShare)
	return func(a *arion.ReplicaAssignment, dir string, replay shard.Replay, changed func()) (*shard.Shard, error) {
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
			Changed:         func(*shard.Shard) { changed() },
			HasRoom:         func(bytes int64) bool { return disk.KeepsReserve(dir, bytes) },
			Replay:          replay,
			ReadIndexOnly:   s.cfg.Replica.ReadConsistency == config.ReadIndex,
			SnapshotEntries: uint64(s.cfg.Raft.SnapshotEntries),
		})
	}, nil
}

// openConsole makes what operators ask for figures and settings.
func (s *Server) openConsole(deps Deps) {
	memory, _ := deps.Opener.(console.Memory)
	s.console = console.New(console.Options{
		Host: s.host, Config: s.cfg, Log: deps.Log.WithField("component", "console"), Gatherer: deps.Registry, Memory: memory,
	})
}

// parentDir is where a replica of a shard made by a split finds its base.
func parentDir(a *arion.ReplicaAssignment, dir string) string {
	if a.Base == nil {
		return ""
	}
	return shard.DirOf(filepath.Dir(dir), a.TableID, a.Base.Parent, a.Base.ParentReplicaID, a.Base.ParentGroup)
}

// http is the HTTP side of the node: the common paths and those of the role.
func (s *Server) http(deps Deps) http.Handler {
	h := obs.NewHTTP(obs.HTTPOptions{
		Registry: deps.Registry, Ready: s.Ready, Notes: s.host.Failed, Version: version.Release, GitCommit: version.Commit(),
		Strict: deps.Onebox.Open,
	})
	if deps.Console != nil {
		h.RouteConsole(deps.Console)
	}
	h.Route("/replica/data_version", "data version of a table's shards on this server: ?app_id=N",
		http.HandlerFunc(s.dataVersion))
	options := httpapi.Options{
		Gate: s.gate, Router: s.router, Now: s.clock.Now, MaxBytes: int64(s.cfg.RPC.MaxInFlightBytes),
	}
	if pages, ok := deps.Console.(interface{ TableAPI() http.Handler }); ok {
		options.Admin = pages.TableAPI()
	}
	records := httpapi.New(options)
	h.Route(listen.RecordsPath, "records API, described at /api/v1/openapi.yaml", records)
	return records.Before(s.console.HTTP(h))
}

// dataVersion answers what the admin tools compare between clusters before they
// copy data: the format version of stored values, per shard.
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

// removeLog frees the raft log of a replica that was assigned to other nodes.
func (s *Server) removeLog(group, replicaID int64) error {
	ctx, cancel := context.WithTimeout(context.Background(), openTimeout)
	defer cancel()
	return shard.RemoveLog(ctx, s.raft, group, replicaID)
}

// openDisks finds the disks of the node and puts its raft directory in place. It must precede the
// opening of the raft log, which would begin anew on a disk that is not mounted.
func (s *Server) openDisks(id identity.Identity) (*disks.Layout, error) {
	if err := disks.PlaceLog(s.cfg.Node.Dir, s.cfg.Replica.LogDir, len(id.Lives) > 0); err != nil {
		return nil, err
	}
	return disks.Open(s.cfg.Node.Dir, id.NodeID, s.cfg.Replica.DataDirs.List())
}
