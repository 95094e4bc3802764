// Package disks records the disks of a replica server, and the disk on which each replica is stored.
//
// The layout is stored in disks.json in the node's directory. Every other disk has a label file, disk.json,
// that contains the node id and the disk id. If the label of a recorded disk cannot be read, the disk is
// considered failed or unmounted; it is never treated as empty. A node that stores everything in its own
// directory has neither file. See docs/design/0036-several-disks.md.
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
	// HomeTag is the disk tag of the node's own directory.
	HomeTag = "data"
	// format is the format version of disks.json and disk.json.
	format = 1
)

// Disk is a directory in which replicas are stored.
type Disk struct {
	Tag string `json:"tag"`
	// ID and Dir are omitted for the node's own directory, so that it can be moved.
	ID  identity.ID `json:"id,omitzero"`
	Dir string      `json:"dir,omitempty"`
	// Removed means that the disk accepts no new replicas, and that its existing replicas must be moved
	// elsewhere.
	Removed bool `json:"removed,omitempty"`
}

// Place records where a replica is stored.
type Place struct {
	Disk string `json:"disk"` // tag of the disk
	// TableNumber is the part of the replica's identity that its directory name lacks. It lets the node report
	// the replica even if the disk is unavailable.
	TableNumber int64 `json:"table_number"`
	// Leftover is the tag of a disk that holds an obsolete or incomplete copy of the replica, left by a move
	// between disks.
	Leftover string `json:"leftover,omitempty"`
}

// record is the content of disks.json.
type record struct {
	Format   int              `json:"format"`
	Disks    []Disk           `json:"disks"`    // the node's own directory comes first
	Replicas map[string]Place `json:"replicas"` // keyed by the name of the replica's directory
}

// Layout holds a node's disks and the locations of its replicas. It is safe for concurrent use, and reads
// never block on disk I/O.
type Layout struct {
	home    string
	node    identity.ID
	dryRun  bool // write neither labels nor the record
	editing sync.Mutex
	now     atomic.Pointer[record] // copy-on-write
}

// Single returns the layout of a node whose only disk is its own directory.
func Single(home string) *Layout {
	l := &Layout{home: home}
	l.now.Store(&record{Format: format, Disks: []Disk{{Tag: HomeTag}}, Replicas: map[string]Place{}})
	return l
}

// DryRun returns a copy of the layout whose changes are checked, but not written to any disk.
func (l *Layout) DryRun() *Layout {
	dry := &Layout{home: l.home, node: l.node, dryRun: true}
	dry.now.Store(l.now.Load())
	return dry
}

// Read loads the layout from a node's directory. It does not modify any file.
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

// Open loads the disk layout when a node starts. The "listed" argument contains the configured disks, each in
// the form "DIR" or "TAG:DIR". Open adds any of these disks that the layout does not contain yet. If the node
// has so far used only its own directory, and a non-empty list omits that directory, Open marks the directory as
// a removed disk.
func Open(home string, node identity.ID, listed []string) (*Layout, error) {
	l, err := Read(home)
	if err != nil {
		return nil, err
	}
	l.node = node
	if len(listed) == 0 {
		return l, nil
	}
	return l, l.edit(func(r *record) error { return l.addListed(r, listed) })
}

// addListed adds the listed disks to r.
func (l *Layout) addListed(r *record, listed []string) (err error) {
	wanted := make([]Disk, len(listed))
	for i, text := range listed {
		if wanted[i], err = parse(text); err != nil {
			return fmt.Errorf("replica.data_dirs: %w", err)
		}
		l.updateMountPoint(r, wanted[i].Dir)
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

// edit lets the callback modify a copy of the layout's record. It persists the copy before making it visible to
// readers.
func (l *Layout) edit(change func(*record) error) error {
	l.editing.Lock()
	defer l.editing.Unlock()
	old := l.now.Load()
	r := &record{Format: format, Disks: slices.Clone(old.Disks), Replicas: maps.Clone(old.Replicas)}
	if err := change(r); err != nil {
		return err
	}
	if !l.dryRun && len(r.Disks) > 1 && (!slices.Equal(r.Disks, old.Disks) || !maps.Equal(r.Replicas, old.Replicas)) {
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

// Disks returns all disks, including removed ones. The node's own directory comes first.
func (l *Layout) Disks() []Disk {
	all := slices.Clone(l.now.Load().Disks)
	all[0].Dir = l.home
	return all
}

// Disk returns the disk with the given tag.
func (l *Layout) Disk(tag string) (_ Disk, found bool) {
	all := l.Disks()
	if i := slices.IndexFunc(all, func(d Disk) bool { return d.Tag == tag }); i >= 0 {
		return all[i], true
	}
	return Disk{}, false
}

// Place returns the location of the replica with the given directory name.
func (l *Layout) Place(replica string) (_ Place, found bool) {
	p, found := l.now.Load().Replicas[replica]
	return p, found
}

// Holds reports whether any replica is stored on the disk with the given tag.
func (l *Layout) Holds(tag string) bool { return l.now.Load().uses(tag) }

// Places returns the locations of all replicas. The caller must not modify the map.
func (l *Layout) Places() map[string]Place { return l.now.Load().Replicas }

// EditPlaces lets the callback modify the replica locations, and persists the result unless the callback returns
// an error. Calls are serialised with all other changes to the layout.
func (l *Layout) EditPlaces(change func(map[string]Place) error) error {
	return l.edit(func(r *record) error { return change(r.Replicas) })
}
