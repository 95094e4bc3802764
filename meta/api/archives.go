package api

import (
	"context"
	"slices"

	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// An archive is filled from the table's change feed, so it stores nothing unless the table keeps changes.

// keepForArchive is the changes.keep of a table that is given an archive and has no feed: one day.
const keepForArchive = "86400"

func keepsChanges(envs map[string]string) bool {
	v, _ := setting.Parse(envs) // an invalid value falls back to its default, as it does on the replica servers
	return v.Changes.Keep > 0
}

// addFeedToUpdate extends an update that gives t an archive, so that it also enables the change feed.
func addFeedToUpdate(t *catalog.Table, c *catalog.UpdateEnvs) {
	i := slices.Index(c.Keys, setting.ArchiveChanges)
	if c.Op != catalog.EnvSet || i < 0 || c.Values[i] == "" || c.Values[i] == t.Envs[setting.ArchiveChanges] {
		return
	}
	if keepsChanges(t.Envs) || slices.Contains(c.Keys, setting.KeepChanges) {
		return
	}
	c.Keys = append(slices.Clip(c.Keys), setting.KeepChanges)
	c.Values = append(slices.Clip(c.Values), keepForArchive)
	if len(c.Were) > 0 {
		c.Were = append(slices.Clip(c.Were), t.Envs[setting.KeepChanges])
	}
}

// addFeedToNewTable enables the change feed in the settings of a new table that has an archive.
func addFeedToNewTable(envs map[string]string) {
	if envs[setting.ArchiveChanges] != "" && envs[setting.KeepChanges] == "" {
		envs[setting.KeepChanges] = keepForArchive
	}
}

// checkArchive rejects a change of settings after which a table's archive would store nothing, or would be sent to a
// server that the operator may not mean. Restores and swaps only carry existing settings over, and always pass.
func (s *Service) checkArchive(ctx context.Context, c catalog.Command, d catalog.Difference) error {
	_, updates := c.(*catalog.UpdateEnvs)
	creates := d.Before == nil && d.After.Envs[setting.RestoredFrom] == ""
	url := d.After.Envs[setting.ArchiveChanges]
	if url == "" || (!updates && !creates) {
		return nil
	}
	isNew := url != d.FormerSettings()[setting.ArchiveChanges]
	if !keepsChanges(d.After.Envs) && (isNew || keepsChanges(d.FormerSettings())) {
		return invalid("the archive of table %q would store nothing without %s: keep that setting above 0, or "+
			"remove %s too", d.After.Name, setting.KeepChanges, setting.ArchiveChanges)
	}
	if !isNew || store.IgnoredEndpoint(url) == nil {
		return nil
	}
	at, err := s.Stores.Open(url)
	if err != nil {
		return fault.Wrap(fault.Invalid, err)
	}
	return storeError(s.Backups.CheckEndpoint(ctx, at, url))
}
