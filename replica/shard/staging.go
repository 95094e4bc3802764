package shard

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
)

// The files of a bulk load wait for its entry in a folder of the replica, load-PLAN. Tables without a
// row do not exist.
const (
	// StagedRecords is the table of the records.
	StagedRecords = "records.sst"
	// StagedChanges is the table of the rows of the feed.
	StagedChanges = "changes.sst"
	stagedState   = "state.sst" // the bookkeeping, written when the entry is applied
	stagedEntry   = "ENTRY"     // the command.Load that ingests them
	stagedPrefix  = "load-"
)

// Staging is the directory of a replica, as the place of staged files.
type Staging string

func (s Staging) path(p command.LoadPlan, name string) string {
	return filepath.Join(string(s), stagedPrefix+p.String(), name)
}

// Stage calls write to fill an empty temporary directory with synced table files, and then renames
// the directory into place, so that a load is staged completely or not at all. If the same plan is
// staged already, the existing files are kept and the new ones discarded.
func (s Staging) Stage(write func(dir string) (command.Load, error)) error {
	tmp, err := fsys.MkdirTemp(string(s), "staging-*"+tmpSuffix)
	if err != nil {
		return err
	}
	defer func() { _ = fsys.RemoveAll(tmp) }()
	l, err := write(tmp)
	if err != nil {
		return err
	}
	if _, err := s.Staged(l.Plan); !errors.Is(err, fs.ErrNotExist) {
		return err // nil: an entry may count on what is there
	}
	dir := s.path(l.Plan, "")
	if err := errors.Join(durable.ReplaceFile(filepath.Join(tmp, stagedEntry), l.AppendTo(nil)), fsys.RemoveAll(dir)); err != nil {
		return err
	}
	return errors.Join(fsys.Rename(tmp, dir), durable.SyncDir(string(s)))
}

// Staged is the entry that ingests what was staged for a plan. The error wraps fs.ErrNotExist if that
// is not all there.
func (s Staging) Staged(p command.LoadPlan) (command.Load, error) {
	b, err := fsys.ReadFile(s.path(p, stagedEntry))
	if err != nil {
		return command.Load{}, err
	}
	l, err := command.DecodeLoad(b)
	if err != nil || l.Plan != p {
		return command.Load{}, fmt.Errorf("%w: %s is damaged", fs.ErrNotExist, s.path(p, stagedEntry))
	}
	for _, path := range s.Tables(l) {
		if _, err := fsys.Stat(path); err != nil {
			return command.Load{}, err
		}
	}
	return l, nil
}

// Tables are the paths of the staged tables that an entry ingests.
func (s Staging) Tables(l command.Load) (paths []string) {
	if l.Records > 0 {
		paths = append(paths, s.path(l.Plan, StagedRecords))
	}
	if l.ChangesBytes > 0 {
		paths = append(paths, s.path(l.Plan, StagedChanges))
	}
	return paths
}

// Prune removes staged files that no entry after st can ingest, because the load has ended or the
// shard has split. The table's setting cannot decide this: a lagging replica still needs the files
// of a load that has finished elsewhere.
func (s Staging) Prune(st apply.State) error {
	entries, err := fsys.ReadDir(string(s))
	for _, e := range entries {
		var id uint64
		var end uint32
		if n, _ := fmt.Sscanf(e.Name(), stagedPrefix+"%x-%x-", &id, &end); n == 2 && (st.LoadEnded(id) || end > st.Slots.To) {
			err = errors.Join(err, fsys.RemoveAll(filepath.Join(string(s), e.Name())))
		}
	}
	return err
}
