package sim

import (
	"io"
	"os"

	"github.com/arionkv/arion/cmd/arion/replica"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/faulty"
	"github.com/arionkv/arion/replica/engine/rowcache"
)

// equip gives a replica server the row cache, as in production, over an engine that can fail.
func (r *run) equip(deps *replica.Deps, faults *faulty.Plan) {
	cache, err := rowcache.NewOpener(uncached{faulty.Opener{Base: deps.Opener, Plan: faults}}, rowcache.SmallestBytes)
	if err != nil {
		r.fail(err)
		return
	}
	deps.Opener, deps.ReadTable = cache, readLoadFile
}

// uncached is an engine that has no memory of its own to report or release.
type uncached struct{ engine.Opener }

func (uncached) SharedBytes() (blockCache, memtables uint64) { return 0, 0 }

func (uncached) Close() error { return nil }

// serverLog discards the errors that faults cause, unless somebody asks for the logs.
func serverLog() io.Writer {
	if os.Getenv("ARION_TEST_LOG") != "" {
		return os.Stderr
	}
	return io.Discard
}
