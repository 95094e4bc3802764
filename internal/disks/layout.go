// Package disks records which disks a replica server has, and which replica lies on which.
//
// The record is disks.json in the node's directory. Each other disk carries a label, disk.json,
// with the ids of the node and of the disk. A recorded disk whose label cannot be read has failed or
// is not mounted, and is never taken for an empty one. A node that keeps all in its own directory
// has neither file. See docs/design/0036-several-disks.md.
package disks

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"path/filepath"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
)

const (
	// HomeTag names the disk that is the node's own directory.
	HomeTag = "data"
	// format is that of disks.json and disk.json.
	format = 1
)

// Disk is a directory for replicas.
type Disk struct {
	Tag string `json:"tag"`
	// ID and Dir are left out for the node's own directory, which may be moved.
	ID  identity.ID `json:"id,omitzero"`
	Dir string      `json:"dir,omitempty"`
	// Removed means that the disk takes no replicas, and that those on it are to be moved away.
	Removed bool `json:"removed,omitempty"`
}

// Place says where a replica lies.
type Place struct {
	Disk string `json:"disk"` // tag
	// TableNumber completes the name of the replica, so that it can be reported without its disk.
	TableNumber int64 `json:"table_number"`
	// Leftover is the tag of a disk with a copy that a move has made obsolete, or has not completed.
	Leftover string `json:"leftover,omitempty"`
}

// record is the content of disks.json.
type record struct {
	Format   int              `json:"format"`
	Disks    []Disk           `json:"disks"`    // the node's own directory comes first
	Replicas map[string]Place `json:"replicas"` // by the name of the replica's directory
}

// Layout is the record of one node. It is safe for concurrent use, and reading it never waits for a disk.
type Layout struct {
	home    string
	node    identity.ID
	dryRun  bool // new disks get no label
	editing sync.Mutex
	now     atomic.Pointer[record] // replaced as a whole
}

// Single returns the layout of a node that has only its own directory.
func Single(home string) *Layout {
	l := &Layout{home: home}
	l.now.Store(&record{Format: format, Disks: []Disk{{Tag: HomeTag}}, Replicas: map[string]Place{}})
	return l
}

// Read returns the layout that is recorded in the directory of a node. It changes nothing.
func Read(home string) (*Layout, error) {
	l, path := Single(home), filepath.Join(home, identity.DisksFile)
	raw, err := fsys.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return l, nil
	}
	if err != nil {
		return nil, err
	}
	r := new(record)
	switch err := json.Unmarshal(raw, r); {
	case err != nil:
		return nil, fmt.Errorf("%s is damaged (%w); remove it and list all disks in replica.data_dirs", path, err)
	case r.Format > format:
		return nil, fmt.Errorf(
			"%s has format %d, but this build supports formats up to %d; start the node with the newer release", path,
			r.Format, format)
	case r.Format < 1 || len(r.Disks) == 0 || r.Disks[0].Tag != HomeTag || r.Replicas == nil:
		return nil, fmt.Errorf("%s is damaged: remove it and list all disks in replica.data_dirs", path)
	}
	l.now.Store(r)
	return l, nil
}

// Open reads the layout of a node that starts, and adds the listed disks that are new to it. Each
// is written "DIR" or "TAG:DIR". If the first disks are added in this way and the node's own
// directory is not among them, that counts as removed.
func Open(home string, node identity.ID, listed []string) (*Layout, error) {
	l, err := Read(home)
	if err != nil {
		return nil, err
	}
	l.node = node
	if len(listed) == 0 {
		return l, nil
	}
	return l, l.edit(func(r *record) error { return l.enlist(r, listed) })
}

// enlist enters the listed disks into r.
func (l *Layout) enlist(r *record, listed []string) (err error) {
	wanted := make([]Disk, len(listed))
	for i, text := range listed {
		if wanted[i], err = parse(text); err != nil {
			return fmt.Errorf("replica.data_dirs: %w", err)
		}
		l.follow(r, wanted[i].Dir)
	}
	if len(r.Disks) == 1 {
		r.Disks[0].Removed = !slices.ContainsFunc(wanted, func(d Disk) bool { return l.isHome(d.Dir) })
	}
	for _, d := range wanted {
		if l.index(r, d.Dir) < 0 {
			if err := l.add(r, d); err != nil {
				return fmt.Errorf("replica.data_dirs: %w", err)
			}
		}
	}
	return nil
}

// edit changes a copy of the record, and makes that durable before it takes effect.
func (l *Layout) edit(change func(*record) error) error {
	l.editing.Lock()
	defer l.editing.Unlock()
	old := l.now.Load()
	r := &record{Format: format, Disks: slices.Clone(old.Disks), Replicas: maps.Clone(old.Replicas)}
	if err := change(r); err != nil {
		return err
	}
	if len(r.Disks) > 1 && (!slices.Equal(r.Disks, old.Disks) || !maps.Equal(r.Replicas, old.Replicas)) {
		if len(old.Disks) == 1 {
			if err := identity.RequireDisks(l.home); err != nil {
				return err
			}
		}
		if err := writeJSON(filepath.Join(l.home, identity.DisksFile), r); err != nil {
			return err
		}
	}
	l.now.Store(r)
	return nil
}

func writeJSON(path string, v any) error {
	raw, err := json.MarshalIndent(v, "", "  ")
	if err != nil {
		return err
	}
	return durable.ReplaceFile(path, append(raw, '\n'))
}

// Disks lists the disks, also the removed ones. The node's own directory comes first.
func (l *Layout) Disks() []Disk {
	all := slices.Clone(l.now.Load().Disks)
	all[0].Dir = l.home
	return all
}

// Disk returns the disk of a tag.
func (l *Layout) Disk(tag string) (_ Disk, found bool) {
	all := l.Disks()
	if i := slices.IndexFunc(all, func(d Disk) bool { return d.Tag == tag }); i >= 0 {
		return all[i], true
	}
	return Disk{}, false
}

// Place returns where a replica lies, by the name of its directory.
func (l *Layout) Place(replica string) (_ Place, found bool) {
	p, found := l.now.Load().Replicas[replica]
	return p, found
}

// Holds reports whether any replica lies on the disk of a tag.
func (l *Layout) Holds(tag string) bool { return l.now.Load().uses(tag) }

// Places returns where all replicas lie. The map must not be changed.
func (l *Layout) Places() map[string]Place { return l.now.Load().Replicas }

// EditPlaces durably changes where replicas lie, unless change returns an error. It runs beside no
// other change of the layout.
func (l *Layout) EditPlaces(change func(map[string]Place) error) error {
	return l.edit(func(r *record) error { return change(r.Replicas) })
}
