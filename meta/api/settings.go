package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// Setting values are validated here and not in the catalog, because catalog commands must give the same
// result in every build.

// UpdateSettings atomically sets, deletes or clears settings of t, and returns the keys that it removed. It
// waits briefly for the table's nodes to receive the change. Only keys that are being set are validated, so
// that an unknown key can still be deleted.
func (s *Service) UpdateSettings(ctx context.Context, state *catalog.State, t *catalog.Table, c catalog.UpdateEnvs) (removed []string, err error) {
	if c.Op == catalog.EnvSet {
		err = checkSettings(state, t, c.Keys, c.Values)
	} else if c.Op == catalog.EnvDel && len(c.Keys) == 0 {
		err = errors.New("no keys given")
	}
	if err != nil {
		return nil, fault.Wrap(fault.Invalid, err)
	}
	c.Name = t.Name
	addFeedToUpdate(t, &c)
	keepRemovedFilters(t, &c, uint64(s.Now().UnixMilli()))
	noteDefaultTTL(t, &c, s.Now().Unix())
	r, err := s.changeTable(ctx, t.Name, t.ID, &c)
	return r.Keys, err
}

// checkSettings returns an error if a client may not set these settings on an existing table.
func checkSettings(state *catalog.State, t *catalog.Table, keys, values []string) error {
	if len(keys) == 0 || len(keys) != len(values) {
		return errors.New("at least one key is required, and each key needs exactly one value")
	}
	for i, k := range keys {
		switch k {
		case setting.ModelName, setting.KeyOrderName, setting.PythonShardsName, setting.RestoredFrom:
			return errors.New(k + " can only be set when the table is created")
		case setting.BulkLoadName:
			return errors.New(k + " is set by `bulk_load start`")
		case setting.NamedAt:
			return errors.New(k + " is set when the table is swapped or renamed")
		case setting.Shards:
			return errors.New(k + " can only be set when the table is created; use `shard.split` to add shards")
		}
		if err := cmp.Or(setting.CheckNew(k, values[i]), checkForModel(state, t.Envs[setting.ModelName], k, values[i])); err != nil {
			return err
		}
	}
	return nil
}

// checkNewSettings returns an error if a client may not create a table with these settings.
func checkNewSettings(state *catalog.State, all map[string]string) error {
	if all[setting.RestoredFrom] != "" {
		return errors.New("to restore a backup, use `backup restore`, which requires additional rights")
	}
	if all["duplication.master_cluster"] != "" {
		return errors.New("fetching checkpoints from Apache Pegasus is not supported: create the table, run add_dup " +
			"without -s, then run copy_data --no_overwrite")
	}
	if err := setting.CheckAll(all); err != nil {
		return err
	}
	for _, k := range slices.Sorted(maps.Keys(all)) {
		if err := checkForModel(state, all[setting.ModelName], k, all[k]); all[k] != "" && err != nil {
			return err
		}
	}
	return nil
}

// checkRestorable rejects a backed-up table whose index files are of a higher release level than the cluster's.
func checkRestorable(t *backup.Table, level int32) error {
	for i := range t.Shards {
		if s := &t.Shards[i]; s.Indexed && s.IndexLevel > level {
			return invalid("the table in the backup has indexes, which need release level %d: "+
				"upgrade all servers, and run `cluster finalize`", s.IndexLevel)
		}
	}
	return nil
}

// checkForModel returns an error if a table of the given model cannot have the setting k. It does not check
// that a Redis database number is unused; the catalog does that.
func checkForModel(state *catalog.State, model, k, value string) error {
	detail := k == setting.KeepOldValues || k == setting.ReportExpiries
	switch {
	case (k == setting.KeyOrderName || k == setting.PythonShardsName) && model != "ordered":
		return errors.New(k + " is only for tables with the ordered model; add --model ordered")
	case (k == setting.RedisDatabase || k == setting.RecordIndexesName || detail) && model != "" && model != "records":
		return fmt.Errorf("the setting %s requires the \"records\" data model, but this table's data model is %s", k, model)
	case k == setting.LeaderZones:
		return checkLeaderZones(state, value)
	case k == setting.DuplicateTo:
		v, _ := setting.Parse(map[string]string{setting.ModelName: model, k: value}) // an empty value keeps its default
		for _, d := range v.Duplicates {
			if err := d.Supports(v.Model); err != nil {
				return err
			}
		}
	}
	return nil
}
