package backup

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/internal/wait"
	"github.com/arionkv/arion/kv/setting"
)

// This file verifies the objects that a point-in-time restore needs in addition to the backup's files:
// catalogs and archived changes.

const (
	// headTimeout is how long Verify waits for missing heads. Shortly after the first backup or a split, a
	// shard may not have written its head yet. The timeout covers three archiving rounds of package
	// replica/archive.
	headTimeout = 15 * time.Second
	// headPause is the delay between attempts to read the heads.
	headPause = time.Second
)

// verifyArchives verifies the catalogs, and the changes that were archived after the backup.
func (m *Manifest) verifyArchives(ctx context.Context, at store.Store) error {
	owner, catalogs, err := OwnerAndCatalogs(ctx, at)
	if err == nil {
		err = errors.Join(m.verifyOwner(owner, catalogs), m.verifyCatalog(ctx, at))
	}
	bad := []error{err}
	deadline := time.Now().Add(headTimeout)
	for i := range m.Tables {
		t := &m.Tables[i]
		if err := t.verifyChanges(ctx, at, t.archivesHere(catalogs), deadline); err != nil {
			bad = append(bad, fmt.Errorf("archived changes of table %s: %w", t.Name, err))
		}
	}
	return errors.Join(bad...)
}

// verifyCatalog returns an error if the catalog that the manifest refers to is missing or unreadable.
func (m *Manifest) verifyCatalog(ctx context.Context, at store.Store) error {
	if m.Catalog == "" {
		return nil
	}
	_, err := readCatalog(ctx, at, m.Catalog)
	if errors.Is(err, store.ErrNotExist) {
		return fmt.Errorf("%w: the object %q is missing, so a restore would not detect renamed or swapped tables",
			ErrDamaged, m.Catalog)
	}
	return err
}

// verifyOwner detects corruption in the object that names the owner of the backup location. That object has no
// checksum, and a wrong name would make a restore run without a catalog. verifyOwner returns an error if no
// catalog belongs to the named owner, although there is a catalog from the cluster that made the backup.
func (m *Manifest) verifyOwner(owner string, catalogs []plan.Catalog) error {
	if slices.ContainsFunc(catalogs, func(c plan.Catalog) bool { return c.Cluster == owner }) {
		return nil
	}
	for _, c := range catalogs {
		knowsTable := slices.ContainsFunc(m.Tables, func(t Table) bool { return c.Table(t.Number) != nil })
		if knowsTable && strings.HasPrefix(c.Cluster, m.Cluster+" ") {
			return fmt.Errorf("%w: the object %q holds %q instead of %q", ErrDamaged, clusterObject, owner, c.Cluster)
		}
	}
	return nil
}

// archivesHere reports whether the table archives its changes to the backup location from which the given
// catalogs were read. It uses the table settings that are stored in the backup.
func (t *Table) archivesHere(catalogs []plan.Catalog) bool {
	values, _ := setting.Parse(t.Envs) // ignore invalid settings, as the servers do
	url := t.Envs[setting.ArchiveChanges]
	return values.Changes.Keep > 0 && slices.ContainsFunc(catalogs, func(c plan.Catalog) bool {
		known := c.Table(t.Number)
		return known != nil && known.ArchivedHere && known.Envs[setting.ArchiveChanges] == url
	})
}

// verifyChanges reads and verifies the changes that were archived after the table's backup. A missing archive is
// an error only if the required argument is true. If the Head object of a series is missing, verifyChanges waits
// until the deadline for it to appear.
func (t *Table) verifyChanges(ctx context.Context, at store.Store, required bool, deadline time.Time) error {
	all, err := t.verifyHeads(ctx, at, required)
	for errors.Is(err, ErrNotArchived) && time.Now().Before(deadline) {
		if !wait.Sleep(ctx, headPause) {
			return ctx.Err()
		}
		all, err = t.verifyHeads(ctx, at, required)
	}
	bad := []error{err}
	for _, a := range all {
		s := t.Holding(a.Slots)
		if s == nil || s.At.History != a.History {
			continue
		}
		err := a.read(ctx, at, replayWindow, s.At.Version, math.MaxUint64, func(uint64, []byte) error { return nil })
		if g, ok := errors.AsType[*gap](err); ok && g.to <= a.Begin && !required {
			continue // archiving started after the backup was taken
		}
		bad = append(bad, err)
	}
	return errors.Join(bad...)
}

// verifyHeads returns the table's series of archived changes, and checks that they cover all slots. It skips the
// check if the required argument is false and no shard's archive continues from the backup. If slots are
// missing, verifyHeads returns the series together with an error that wraps ErrNotArchived.
func (t *Table) verifyHeads(ctx context.Context, at store.Store, required bool) ([]archived, error) {
	all, err := seriesOf(ctx, at, t.Number)
	for i := 0; err == nil && !required && i < len(t.Shards); i++ {
		required, err = t.Shards[i].isContinued(ctx, at, t.Number, all)
	}
	if err != nil || !required {
		return all, err
	}
	var bad []error
	for i := range t.Shards {
		s := &t.Shards[i]
		if _, _, err := s.since(all); err != nil {
			bad = append(bad, fmt.Errorf("%w: shard %d is missing %s, or the head of a shard that was split from it",
				ErrNotArchived, s.Number, s.series(t.Number).dir()+headName))
		}
	}
	return all, errors.Join(bad...)
}

// series returns the series to which this shard archives its changes.
func (s *Shard) series(table int64) Series { return Series{table, s.Number, s.At.History} }

// isContinued reports whether the shard's archive of changes continues from the point at which this backup was
// taken. It considers only the shard's own Series. If that series has no Head object, isContinued checks for
// archived pages that are newer than the backup.
func (s *Shard) isContinued(ctx context.Context, at store.Store, table int64, all []archived) (bool, error) {
	own := s.series(table)
	if i := slices.IndexFunc(all, func(a archived) bool { return a.Series == own }); i >= 0 {
		return all[i].Begin <= s.At.Version && all[i].UntilMS > s.UntilMS+1, nil
	}
	for o, err := range store.Browse(at).Objects(ctx, own.dir(), "") {
		if err != nil {
			return false, err
		}
		if _, to, isPage := pageOf(o.Name); isPage && to > s.At.Version {
			return true, nil
		}
	}
	return false, nil
}
