package backup

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
)

// Beside backups, a store may have the changes of tables, so that a restore can go on from a
// backup to any moment:
//
//	changes/TABLE/SHARD-HISTORY/head          how far the series is
//	changes/TABLE/SHARD-HISTORY/FROM-TO       a page of package feed, with the versions above
//	                                          FROM and up to TO; all numbers are in hex
//
// TABLE is the table's random number, not its id. A shard made by a split begins a series of
// its own where it was cut off. Each object ends with the SHA-256 of its name and its content.
const (
	changesDir = "changes/"
	headName   = "head"
)

// Series names the archived changes of one shard within one history. A shard that is formed anew
// starts another series, which continues no backup from before.
type Series struct {
	Table   int64 // number
	Shard   int32
	History uint64
}

// Head records how far a series extends. The archiver rewrites it after every page, and also while
// the shard is idle. The pages alone could not tell a quiet shard from one whose last pages are
// missing.
//
// The versions are ordered From <= Begin <= Page <= Version.
type Head struct {
	Slots     key.Slots // of the shard
	From      uint64    // version above which the changes are the shard's own: where it was cut off
	Begin     uint64    // version above which changes were kept when the series began
	Page      uint64    // end of the last page
	Version   uint64    // everything up to here is in the series, or has changed nothing
	UntilMS   uint64    // everything written before is in it
	DroppedMS uint64    `json:",omitempty"` // when the table was dropped, while it is
	// Transactions is set once the series has a mark of a transaction.
	Transactions bool `json:",omitempty"`
	// Losses are the newest maxLosses of the shard, the oldest first.
	Losses []plan.Loss `json:",omitempty"`
}

func (s Series) dir() string {
	return fmt.Sprintf("%s%x/%x-%x/", changesDir, uint64(s.Table), s.Shard, s.History)
}

// pageName pads the versions, so that a store lists pages in the order in which they are replayed.
func pageName(from, to uint64) string { return fmt.Sprintf("%016x-%016x", from, to) }

// Append stores the page with the versions in (from, to]. Call SetHead afterwards, so that the head
// never refers to a page that does not exist.
func (s Series) Append(ctx context.Context, at store.Store, from, to uint64, page []byte) error {
	return putSummed(ctx, at, s.dir()+pageName(from, to), page)
}

// sumOf includes the name, which is all that says where in a series a page belongs.
func sumOf(name string, content []byte) []byte {
	h := sha256.New()
	h.Write([]byte(name))
	h.Write(content)
	return h.Sum(nil)
}

func putSummed(ctx context.Context, at store.Store, name string, content []byte) error {
	return putAll(ctx, at, name, slices.Concat(content, sumOf(name, content)))
}

// readSummed refuses an object that was changed, cut short or put under another name.
func readSummed(ctx context.Context, at store.Store, name string) ([]byte, error) {
	all, err := readAll(ctx, at, name)
	if err != nil {
		return nil, err
	}
	end := max(0, len(all)-sha256.Size)
	if !bytes.Equal(all[end:], sumOf(name, all[:end])) {
		return nil, fmt.Errorf("%w: %s does not end with its own hash", ErrDamaged, name)
	}
	return all[:end], nil
}

// SetHead says how far the series is.
func (s Series) SetHead(ctx context.Context, at store.Store, h Head) error {
	text, _ := json.Marshal(h) // plain data always marshals
	return putSummed(ctx, at, s.dir()+headName, text)
}

// Head reads how far the series is. Errors wrap store.ErrNotExist if there is none.
func (s Series) Head(ctx context.Context, at store.Store) (h Head, err error) {
	text, err := readSummed(ctx, at, s.dir()+headName)
	if err != nil {
		return h, err
	}
	if err := json.Unmarshal(text, &h); err != nil || !h.Slots.Valid() {
		return h, fmt.Errorf("%w: %s%s", ErrDamaged, s.dir(), headName)
	}
	return h, nil
}

// archived is a series with its head.
type archived struct {
	Series
	Head
}

// seriesOf lists the series of a table by shard number, which puts parents before the shards that
// were split off them. Replay depends on that order: the early changes of a key are in the parent's
// series, and the later ones in the child's. A series without a head is left out.
func seriesOf(ctx context.Context, at store.Store, table int64) (all []archived, err error) {
	objects, err := at.List(ctx, fmt.Sprintf("%s%x/", changesDir, uint64(table)))
	if err != nil {
		return nil, err
	}
	for _, o := range objects {
		dir, name := path.Split(o.Name)
		if name != headName {
			continue
		}
		s := Series{Table: table}
		if _, err := fmt.Sscanf(path.Base(dir), "%x-%x", &s.Shard, &s.History); err != nil {
			return nil, fmt.Errorf("%w: %s", ErrDamaged, o.Name)
		}
		h, err := s.Head(ctx, at)
		if err != nil {
			return nil, err
		}
		all = append(all, archived{s, h})
	}
	slices.SortFunc(all, func(a, b archived) int { return cmp.Compare(a.Shard, b.Shard) })
	return all, nil
}

// ErrNotArchived: the changes up to a moment are not all in the store.
var ErrNotArchived = errors.New("not archived")

// since selects the series that continue a shard of a backup: its own, and those of the shards
// split off it later. untilMS is the latest time to which all of them are complete, and hence the
// latest to which the shard can be restored. The error wraps ErrNotArchived if together they do not
// cover the shard's slots.
func (s *Shard) since(all []archived) (line []archived, untilMS uint64, err error) {
	for _, a := range all {
		if a.History != s.At.History || a.Shard < s.Number || a.UntilMS == 0 || !s.Slots.Has(uint16(a.Slots.From)) {
			continue
		}
		if line = append(line, a); untilMS == 0 || a.UntilMS-1 < untilMS {
			untilMS = a.UntilMS - 1
		}
	}
	for next := s.Slots.From; next < s.Slots.To; {
		i := slices.IndexFunc(line, func(a archived) bool { return a.Slots.Has(uint16(next)) })
		if i < 0 || line[0].Shard != s.Number {
			return nil, 0, fmt.Errorf("%w: changes of shard %d, slot %d, since the backup; the table's setting changes.archive says where they go", ErrNotArchived, s.Number, next)
		}
		next = line[i].Slots.To
	}
	return line, untilMS, nil
}

// reaching is since for series that have to be complete up to untilMS.
func (s *Shard) reaching(all []archived, untilMS uint64) ([]archived, error) {
	line, latest, err := s.since(all)
	if err == nil && latest < untilMS {
		err = fmt.Errorf("%w: changes of shard %d up to %v", ErrNotArchived, s.Number, time.UnixMilli(int64(untilMS)).UTC())
	}
	return line, err
}

// Changes calls visit with each archived batch that follows the position after and was written no
// later than untilMS, in an order fit for replay. Batches may include records of slots that the
// shard no longer owns. If changes are missing the error wraps ErrNotArchived, and some batches may
// have been visited already.
func (s *Shard) Changes(ctx context.Context, at store.Store, table int64, after feed.Position, untilMS uint64, visit func(version uint64, batch []byte) error) error {
	all, err := seriesOf(ctx, at, table)
	if err != nil {
		return err
	}
	line, err := s.reaching(all, untilMS)
	for i := 0; err == nil && i < len(line); i++ { // parents before the shards that were cut off them
		err = line[i].read(ctx, at, after.Version, untilMS, visit)
	}
	return err
}

// read visits the batches of a series with versions above after, up to untilMS. Pages may overlap
// after a change of leader, but each version is visited once; missing versions give a *gap. If
// visit is nil, read only checks the page names for gaps.
func (s archived) read(ctx context.Context, at store.Store, after, untilMS uint64, visit func(uint64, []byte) error) error {
	objects, err := at.List(ctx, s.dir())
	if err != nil {
		return err
	}
	last, lastPage := max(after, s.From), ""
	for _, o := range objects {
		if path.Base(o.Name) == headName {
			continue
		}
		from, to, err := pageOf(o.Name)
		switch {
		case err != nil:
			return err
		case to <= last:
			continue // also what two leaders wrote twice
		case from > last:
			return &gap{s.Series, last, from, lastPage}
		}
		if visit != nil {
			if over, err := readPage(ctx, at, o.Name, last, untilMS, visit); over || err != nil {
				return err
			}
		}
		last, lastPage = to, o.Name
	}
	if last < s.Page {
		return &gap{s.Series, last, s.Page, lastPage}
	}
	return nil
}

// gap is the error for versions that a series lacks.
type gap struct {
	Series
	from, to uint64
	behind   string // the page before it; empty if none is needed
}

func (g *gap) Error() string {
	return fmt.Sprintf("%v: versions %d to %d of shard %d (%s%s)", ErrNotArchived, g.from, g.to, g.Shard, g.dir(), pageName(g.from, g.to))
}

func (g *gap) Unwrap() error { return ErrNotArchived }

func pageOf(name string) (from, to uint64, err error) {
	if _, err := fmt.Sscanf(path.Base(name), "%x-%x", &from, &to); err != nil {
		return 0, 0, fmt.Errorf("%w: %s", ErrDamaged, name)
	}
	return from, to, nil
}

// readPage visits the batches of a page with versions above last. It stops at the first batch
// stamped after untilMS, and then reports over.
func readPage(ctx context.Context, at store.Store, name string, last, untilMS uint64, visit func(uint64, []byte) error) (over bool, err error) {
	page, err := readSummed(ctx, at, name)
	for err == nil && len(page) > 0 {
		var version uint64
		var batch []byte
		if version, batch, page, err = feed.CutBatch(page); err != nil {
			return false, fmt.Errorf("%w: %s: %w", ErrDamaged, name, err)
		}
		if feed.Stamp(batch) > untilMS {
			return true, nil
		}
		if version > last {
			err = visit(version, batch)
		}
	}
	return false, err
}

// history names the versions that a backup goes on from.
type history struct {
	table  int64
	number uint64
}

// removeChanges deletes the archived pages that no remaining backup can be rolled forward with.
// Pages younger than garbageAge are kept, since a backup in progress may need them.
//
// The shards that share a history count their versions separately after a split, so the lowest
// version in any backup decides for all of them. Heads are never deleted, so that a reader notices
// which pages are missing.
func removeChanges(ctx context.Context, at store.Store, backups []*Manifest, now time.Time) error {
	oldest := map[history]uint64{}
	for _, m := range backups {
		for _, t := range m.Tables {
			for _, s := range t.Shards {
				h := history{t.Number, s.At.History}
				if v, ok := oldest[h]; !ok || s.At.Version < v {
					oldest[h] = s.At.Version
				}
			}
		}
	}
	objects, err := at.List(ctx, changesDir)
	if err != nil {
		return err
	}
	for _, o := range objects {
		if path.Base(o.Name) == headName || now.Sub(o.Modified) < garbageAge {
			continue
		}
		var table uint64
		var s Series
		if _, err := fmt.Sscanf(o.Name, changesDir+"%x/%x-%x/", &table, &s.Shard, &s.History); err != nil {
			return fmt.Errorf("%w: %s", ErrDamaged, o.Name)
		}
		_, to, err := pageOf(o.Name)
		if err != nil {
			return err
		}
		if first, ok := oldest[history{int64(table), s.History}]; !ok || to <= first {
			if err := at.Remove(ctx, o.Name); err != nil {
				return err
			}
		}
	}
	return nil
}
