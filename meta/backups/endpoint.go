package backups

import (
	"context"
	"slices"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/setting"
)

// CheckEndpoint is store.CheckEndpoint, but sends no request to a location that the cluster has never used. That
// request might go to Amazon, with credentials that may be meant for another server.
func (k *Scheduler) CheckEndpoint(ctx context.Context, at store.Store, url string) error {
	refusal := store.RefuseNew(url)
	if refusal == nil {
		return nil
	}
	state := k.o.Group.State()
	used := slices.Clone(k.usedDirsIn(state))
	for _, p := range plansOf(state) {
		used = append(used, p.To)
	}
	for _, t := range state.Tables() {
		used = append(used, t.Envs[setting.ArchiveChanges])
	}
	if !slices.ContainsFunc(used, func(other string) bool { return other != "" && k.o.Stores.Same(other, url) }) {
		return refusal
	}
	return store.CheckEndpoint(ctx, at, url)
}
