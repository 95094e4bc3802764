package api

import (
	"context"
	"math/rand/v2"
	"net"
	"slices"

	"github.com/arionkv/arion/idl/arion/fault"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// Duplications returns the destinations of t, which are kept in its setting duplicate.to.
func Duplications(t *catalog.Table) ([]setting.Duplication, error) {
	if t.Envs[setting.DuplicateTo] == "" {
		return nil, nil
	}
	return setting.ParseDuplications(t.Envs[setting.DuplicateTo])
}

// SetDuplications replaces the duplication destinations of t. All destinations share one setting, so the
// update is a compare-and-swap against the value in t. A concurrent change causes fault.Busy.
func (s *Service) SetDuplications(ctx context.Context, state *catalog.State, t *catalog.Table, all []setting.Duplication) error {
	c := catalog.UpdateEnvs{Op: catalog.EnvDel, Keys: []string{setting.DuplicateTo}, Were: []string{t.Envs[setting.DuplicateTo]}}
	if len(all) > 0 {
		c.Op, c.Values = catalog.EnvSet, []string{setting.DuplicationsText(all)}
	}
	_, err := s.UpdateSettings(ctx, state, t, c)
	if fault.Of(err) == fault.SettingChanged {
		return fault.Wrap(fault.Busy, err)
	}
	return err
}

// keepRemovedFilters completes an update that removes a duplication's filter, or omits one that was removed earlier.
// Without a record of that filter, the senders would send the unsent writes that it had excluded.
func keepRemovedFilters(t *catalog.Table, c *catalog.UpdateEnvs, nowMS uint64) {
	former, _ := Duplications(t) // a setting that fails to parse has no effect
	for at, key := range c.Keys {
		if c.Op != catalog.EnvSet || key != setting.DuplicateTo {
			continue
		}
		all, _ := setting.ParseDuplications(c.Values[at]) // it is valid or empty
		for _, old := range former {
			i := slices.IndexFunc(all, func(d setting.Duplication) bool { return d.ID == old.ID })
			old.SetFilter(nil, nowMS)
			if i < 0 || len(old.RemovedFilter) == 0 || len(all[i].Filter) > 0 || len(all[i].RemovedFilter) > 0 {
				continue
			}
			all[i].RemovedFilter, all[i].RemovedMS = old.RemovedFilter, old.RemovedMS
			c.Values = slices.Clone(c.Values)
			c.Values[at] = setting.DuplicationsText(all)
		}
	}
}

// AddDuplication starts duplicating t to a table in the cluster that has the given meta servers. It does not
// contact those servers. If the destination is already configured, it is returned and added is false.
func (s *Service) AddDuplication(ctx context.Context, state *catalog.State, t *catalog.Table, metas []string, table string) (d setting.Duplication, added bool, err error) {
	all, err := Duplications(t)
	if err != nil {
		return d, false, err
	}
	for _, m := range metas {
		if _, _, err := net.SplitHostPort(m); err != nil {
			return d, false,
				invalid("specify the remote cluster by the addresses of its meta servers, such as 10.0.1.1:34601,10.0.1.2:34601")
		}
	}
	// If the addresses are spelt differently, this mistake is only detected by the sending replicas.
	if table == t.Name && slices.ContainsFunc(s.MetaServers(), func(own string) bool { return slices.Contains(metas, own) }) {
		return d, false, invalid("a table cannot be duplicated to itself: specify another cluster or another remote table")
	}
	if i := slices.IndexFunc(all, func(o setting.Duplication) bool { return o.Table == table && slices.Equal(o.Metas, metas) }); i >= 0 {
		return all[i], false, nil
	}
	d = setting.Duplication{ID: rand.Uint64() | 1, Metas: metas, Table: table}
	return d, true, s.SetDuplications(ctx, state, t, append(all, d))
}
