// Package rights decides whether a caller may make a change to a table. It checks the difference between the
// table before and after a command, so the result does not depend on which call or protocol caused the
// change. The rights for the call itself (package needs) are checked earlier. docs/reference/security.md
// lists the rules.
package rights

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"slices"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/meta/catalog"
)

// cluster is the table name that stands for the whole cluster in a grant.
const cluster = ""

// Policy holds the operator's settings that affect these checks.
type Policy struct {
	TrustOwners     bool // meta.trust_owners
	ProtectControls bool // meta.protect_controls
}

// Change is the effect of a command on one table, together with what is needed to authorise it.
type Change struct {
	catalog.Difference
	Policy
	State *catalog.State // before the command
	Guard *auth.Guard
	Who   *auth.Caller
	// OwnsDenial is set if writes to the table were denied by the caller's own unfinished switchover.
	OwnsDenial bool
}

// Check returns nil if the change is allowed. Otherwise it returns an acl.ErrRefused that names the missing
// right and the change that requires it.
func (c *Change) Check() error {
	if c.Before != nil && c.Before.Name != c.After.Name {
		if err := c.Guard.MayRename(c.Who, c.Before.Name, c.After.Name); err != nil {
			return fmt.Errorf("the name %q would grant new rights on the records: %w", c.After.Name, err)
		}
	}
	for i := range setting.All {
		if err := c.checkSetting(&setting.All[i]); err != nil {
			return err
		}
	}
	return c.checkRemoval()
}

// checkRemoval authorises a change of settings that deletes records or makes them expire sooner, as a write does.
func (c *Change) checkRemoval() error {
	if c.Before == nil || len(c.Settings()) == 0 {
		return nil
	}
	// An invalid value falls back to its default, as it does on the replica servers.
	was, _ := setting.Parse(c.Before.Envs)
	now, _ := setting.Parse(c.After.Envs)
	const eventually = math.MaxInt64 // a compaction may be ordered for a later time
	newRules := !now.Rules.None() && (was.Rules.None() || now.Rules.Digest != was.Rules.Digest)
	shorterTTL := now.DefaultTTL > 0 && (was.DefaultTTL == 0 || now.DefaultTTL < was.DefaultTTL)
	sameOrder := was.OrdersTTL(eventually) && was.Compaction.Once.TTL == now.Compaction.Once.TTL
	if newRules || shorterTTL || (now.OrdersTTL(eventually) && !sameOrder) {
		return c.demand(acl.Write, c.After.Name, "this change deletes records or makes them expire")
	}
	return nil
}

func (c *Change) checkSetting(s *setting.Setting) error {
	switch s.Access() {
	case setting.ByOwner:
		return nil
	case setting.Exports, setting.FeedsExports:
		return c.checkExport(s)
	case setting.Restrains:
		return c.checkControl(s)
	case setting.NamesTable:
		return c.checkSecondName(s)
	default:
		if s.In(c.FormerSettings()) == s.In(c.After.Envs) {
			return nil
		}
		return c.demand(acl.Control, cluster, "only operators may change "+s.Name)
	}
}

func (c *Change) demand(want acl.Rights, table, why string) error {
	if err := c.Guard.May(c.Who, want, table); err != nil {
		return fmt.Errorf("%s: %w", why, err)
	}
	return nil
}

// checkControl authorises a change to a setting that protects a table's records. It compares the protection of
// the records before and after the change, even if the table's name changes. For example, a table swap weakens
// the protection if the records end up under a table name that does not have the setting.
func (c *Change) checkControl(s *setting.Setting) error {
	if !c.ProtectControls || !s.Weakened(c.FormerSettings(), c.After.Envs) {
		return nil
	}
	if c.OwnsDenial && s.Name == setting.DenyClients {
		return nil
	}
	why := fmt.Sprintf("this change weakens %s for the records of %q, and meta.protect_controls is on",
		s.Name, c.Before.Name)
	return c.demand(acl.Control, cluster, why)
}

// checkExport authorises a change to an archive or duplication setting. It compares the setting's value for the
// same table name before and after the change. When two tables are swapped, each archive remains attached to the
// table name, so a swap does not count as starting or stopping an archive.
func (c *Change) checkExport(s *setting.Setting) error {
	before := c.FormerSettings()
	if namesake := c.State.TableNamed(c.After.Name); namesake != nil && s.OnSwap() == setting.WithName {
		before = namesake.Envs
	}
	if s.In(before) == s.In(c.After.Envs) {
		return nil
	}
	want := rightsForExport(s.Name, before, c.After.Envs)
	why := fmt.Sprintf("this change of %s affects an archive or a duplication", s.Name)
	switch {
	case want != 0 && !c.TrustOwners:
		return c.demand(want, cluster, why+", and meta.trust_owners is off")
	case want&acl.Read != 0:
		return c.demand(acl.Read, c.After.Name, why)
	}
	return nil
}

// The rights required for exports, which are archives and duplications that send records out of the cluster.
// Starting an export requires toExport. Stopping an export, or putting it at risk, requires toEndExport.
const (
	toExport    = acl.Read | acl.Control
	toEndExport = acl.Control
)

// rightsForExport returns the rights that a change of the named setting requires, or 0 if it affects no
// archive or duplication.
func rightsForExport(name string, before, after map[string]string) acl.Rights {
	// An invalid value falls back to its default, as it does on the replica servers.
	was, _ := setting.Parse(before)
	now, _ := setting.Parse(after)
	archived := now.Changes.Archive != ""
	switch name {
	case setting.ArchiveChanges:
		if archived {
			return toExport
		}
		return toEndExport
	case setting.DuplicateTo:
		if hasOther(now.Duplicates, was.Duplicates) {
			return toExport
		}
		if hasOther(was.Duplicates, now.Duplicates) {
			return toEndExport
		}
	case setting.KeepChanges: // duplications do not depend on this setting
		if archived && was.Changes.Keep == 0 && now.Changes.Keep > 0 {
			return toExport
		}
		if archived && now.Changes.Keep < was.Changes.Keep {
			return toEndExport
		}
	default:
		if (archived || len(now.Duplicates) > 0) && now.Changes.MaxBytes < was.Changes.MaxBytes {
			return toEndExport
		}
	}
	return 0
}

// hasOther reports whether the first list contains a duplication that is missing from the second list.
func hasOther(these, known []setting.Duplication) bool {
	return slices.ContainsFunc(these, func(d setting.Duplication) bool {
		return !slices.ContainsFunc(known, func(k setting.Duplication) bool { return reflect.DeepEqual(d, k) })
	})
}

// checkSecondName protects an alias of a dropped table, such as its Redis database number, from being taken
// by another user's table. The dropped table may be recalled, and its clients may still write to that alias.
func (c *Change) checkSecondName(s *setting.Setting) error {
	value := c.After.Envs[s.Name]
	if value == "" || !c.After.Live() {
		return nil
	}
	holder := droppedHolder(c.State, s.Name, value)
	if holder == nil || holder.ID == c.After.ID || holder.Name == c.After.Name {
		return nil
	}
	for _, right := range []acl.Rights{acl.Drop, acl.Metadata, acl.Control} {
		if c.Guard.May(c.Who, right, holder.Name) == nil {
			return nil
		}
	}
	why := fmt.Sprintf("%s %s belongs to a dropped table that can still be recalled", s.Name, value)
	if c.Guard.May(c.Who, acl.List, holder.Name) != nil {
		return fmt.Errorf("%s: taking it over is %w without the drop right on that table", why, acl.ErrRefused)
	}
	return c.demand(acl.Drop, holder.Name, why)
}

// droppedHolder returns the most recently dropped table that has this value for the named setting. It returns
// nil if there is none, or if a live table has the value.
func droppedHolder(state *catalog.State, name, value string) (last *catalog.Table) {
	for _, t := range state.Tables() {
		switch {
		case t.Envs[name] != value:
		case t.Live():
			return nil
		case last == nil, cmp.Or(cmp.Compare(t.DropUnixSec, last.DropUnixSec), cmp.Compare(t.Version, last.Version)) > 0:
			last = t
		}
	}
	return last
}
