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

// seriesIn returns the series of a table whose directory is dir, or false if no series has such a directory.
func seriesIn(dir string, table int64) (Series, bool) {
	s := Series{Table: table}
	_, err := fmt.Sscanf(path.Base(dir), "%x-%x", &s.Shard, &s.History)
	return s, err == nil && s.dir() == dir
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
		return nil, fmt.Errorf("%w: the checksum at the end of %s does not match its content", ErrDamaged, name)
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

// listSeries lists the series of a table by shard number, which puts parents before the shards that
// were split off them. Replay depends on that order: the early changes of a key are in the parent's
// series, and the later ones in the child's.
func listSeries(ctx context.Context, at store.Store, table int64) (all []Series, err error) {
	dirs, err := store.Browse(at).Dirs(ctx, fmt.Sprintf("%s%x/", changesDir, uint64(table)))
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		if s, ok := seriesIn(dir, table); ok {
			all = append(all, s)
		} else if isSeries, err := at.Has(ctx, dir+headName); isSeries || err != nil {
			return nil, cmp.Or(err, fmt.Errorf("%w: %s", ErrDamaged, dir+headName))
		}
	}
	slices.SortFunc(all, func(a, b Series) int { return cmp.Compare(a.Shard, b.Shard) })
	return all, nil
}

// withHeads reads the heads of series. One without a head is left out.
func withHeads(ctx context.Context, at store.Store, series []Series) ([]archived, error) {
	all := make([]archived, len(series))
	err := store.Each(ctx, store.Parallel, series, func(i int, s Series) error {
		h, err := s.Head(ctx, at)
		if errors.Is(err, store.ErrNotExist) {
			return nil
		}
		all[i] = archived{s, h}
		return err
	})
	if err != nil {
		return nil, err
	}
	return slices.DeleteFunc(all, func(a archived) bool { return !a.Slots.Valid() }), nil
}

// seriesOf returns all series of a table, in the order of listSeries.
func seriesOf(ctx context.Context, at store.Store, table int64) ([]archived, error) {
	series, err := listSeries(ctx, at, table)
	if err != nil {
		return nil, err
	}
	return withHeads(ctx, at, series)
}

// candidates returns the series among which since finds those of a shard. Unless the shard has been split,
// its own is enough.
func (s *Shard) candidates(ctx context.Context, at store.Store, table int64) ([]archived, error) {
	series, err := listSeries(ctx, at, table)
	if err != nil {
		return nil, err
	}
	series = slices.DeleteFunc(series, func(other Series) bool { return other.History != s.At.History || other.Shard <= s.Number })
	own, err := withHeads(ctx, at, []Series{s.series(table)})
	if err != nil || len(own) == 0 || own[0].Slots.Holds(s.Slots) {
		return own, err
	}
	later, err := withHeads(ctx, at, series)
	return append(own, later...), err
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
			return nil, 0, fmt.Errorf("%w: this location lacks the changes made to shard %d, slot %d, after the backup; "+
				"check the table's changes.archive setting", ErrNotArchived, s.Number, next)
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
	all, err := s.candidates(ctx, at, table)
	if err != nil {
		return err
	}
	line, err := s.reaching(all, untilMS)
	for i := 0; err == nil && i < len(line); i++ { // parents before the shards that were cut off them
		err = line[i].read(ctx, at, replayWindow, after.Version, untilMS, visit)
	}
	return err
}
