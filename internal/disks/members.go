package disks

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/arionkv/arion/internal/durable"
	"github.com/arionkv/arion/internal/env/fsys"
	"github.com/arionkv/arion/internal/identity"
)

const (
	labelFile = "disk.json"
	probeFile = "PROBE"
)

// label is the content of disk.json.
type label struct {
	Format int         `json:"format"`
	NodeID identity.ID `json:"node_id"`
	DiskID identity.ID `json:"disk_id"`
}

func readLabel(dir string) (b label, err error) {
	path := filepath.Join(dir, labelFile)
	raw, err := fsys.ReadFile(path)
	if err != nil {
		return b, err
	}
	if err := json.Unmarshal(raw, &b); err != nil {
		return b, fmt.Errorf("%s is damaged: %w", path, err)
	}
	if b.Format != format {
		return b, fmt.Errorf("%s has format %d, but this build supports only format %d", path, b.Format, format)
	}
	return b, nil
}

// Present checks that disk d is mounted at its recorded directory, and returns an error that explains the
// problem if it is not.
func (l *Layout) Present(d Disk) error {
	if d.Tag == HomeTag {
		return nil
	}
	b, err := readLabel(d.Dir)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return fmt.Errorf("%s has no %s: the disk is not mounted, or has been replaced", d.Dir, labelFile)
	case err == nil && b.DiskID != d.ID:
		return fmt.Errorf("%s holds a different disk, which belongs to node %v", d.Dir, b.NodeID)
	}
	return err
}

// Probe is like Present, but also checks that the disk is writable. A full disk is not treated as an error.
func (l *Layout) Probe(d Disk) error {
	if err := l.Present(d); err != nil || d.Tag == HomeTag {
		return err
	}
	err := durable.ReplaceFile(filepath.Join(d.Dir, probeFile),
		[]byte("The server writes this file to check that the disk is writable.\n"))
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return nil
	}
	return err
}

var validTag = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$`)

// parse parses a disk specification of the form "DIR" or "TAG:DIR".
func parse(text string) (d Disk, err error) {
	if tag, dir, found := strings.Cut(text, ":"); found && !strings.ContainsRune(tag, filepath.Separator) {
		if !validTag.MatchString(tag) {
			return d, fmt.Errorf("%q is not a valid disk tag: use up to 64 letters, digits, dots, dashes and underscores", tag)
		}
		d.Tag, text = tag, dir
	}
	if text == "" {
		return d, errors.New("the path of a disk must not be empty")
	}
	d.Dir, err = filepath.Abs(text)
	return d, err
}

func (l *Layout) isHome(dir string) bool { return sameDir(l.home, dir) }

// index returns the index in r.Disks of the disk at dir, or -1.
func (l *Layout) index(r *record, dir string) int {
	if l.isHome(dir) {
		return 0
	}
	return slices.IndexFunc(r.Disks, func(d Disk) bool { return d.Dir == dir })
}

// updateMountPoint updates the path of a recorded disk that has been remounted at dir.
func (l *Layout) updateMountPoint(r *record, dir string) {
	b, err := readLabel(dir)
	i := slices.IndexFunc(r.Disks, func(d Disk) bool { return d.ID == b.DiskID })
	if err == nil && i > 0 && l.Present(r.Disks[i]) != nil {
		r.Disks[i].Dir = dir
	}
}

// Add adds a disk, specified as "DIR" or "TAG:DIR". The directory must be empty, or be a disk that this node
// has used before.
func (l *Layout) Add(text string) (added Disk, err error) {
	d, err := parse(text)
	if err != nil {
		return d, err
	}
	if !strings.HasSuffix(strings.TrimRight(text, "/"), d.Dir) {
		return d, fmt.Errorf("%q is not a clean absolute path", text)
	}
	err = l.edit(func(r *record) error {
		l.updateMountPoint(r, d.Dir)
		i := l.index(r, d.Dir)
		if i < 0 {
			return l.add(r, d)
		}
		switch old, missing := &r.Disks[i], l.Present(r.Disks[i]); {
		case missing == nil && d.Tag != "" && d.Tag != old.Tag:
			return fmt.Errorf("%s is already in use as disk %s", d.Dir, old.Tag)
		case missing == nil:
			old.Removed = false
			return nil
		case !old.Removed:
			return fmt.Errorf("%w. Mount the disk, or abandon its replicas with `node remove_disk NODE %s --give-up --yes` "+
				"and then add it again", missing, old.Tag)
		}
		return l.add(r, d)
	})
	if err != nil {
		return d, err
	}
	return l.Disks()[l.index(l.now.Load(), d.Dir)], nil
}

// add labels a new disk and adds it to r. The label is written first, so that the disk can be added again
// after a crash between the two steps.
func (l *Layout) add(r *record, d Disk) error {
	// The directory and the tag of a removed disk can be reused once it holds no replicas.
	r.Disks = slices.DeleteFunc(r.Disks, func(o Disk) bool {
		return o.Removed && o.Tag != HomeTag && (o.Dir == d.Dir || o.Tag == d.Tag) && !r.uses(o.Tag)
	})
	taken := func(tag string) bool { return slices.ContainsFunc(r.Disks, func(o Disk) bool { return o.Tag == tag }) }
	if taken(d.Tag) {
		return fmt.Errorf("the tag %s is already used by another disk", d.Tag)
	}
	if d.Tag == "" {
		d.Tag = filepath.Base(d.Dir)
		for n := len(r.Disks); taken(d.Tag) || !validTag.MatchString(d.Tag); n++ {
			d.Tag = fmt.Sprint("disk", n)
		}
	}
	for _, o := range r.Disks {
		if o.Dir == d.Dir {
			return fmt.Errorf("%s is the directory of disk %s, which still has replicas", d.Dir, o.Tag)
		}
	}
	b, err := l.labelled(d.Dir)
	if err != nil {
		return err
	}
	if i := slices.IndexFunc(r.Disks, func(o Disk) bool { return o.ID == b.DiskID }); i >= 0 {
		return fmt.Errorf("%s is the same as disk %s at %s, or is a copy of it", d.Dir, r.Disks[i].Tag, r.Disks[i].Dir)
	}
	d.ID = b.DiskID
	r.Disks = append(r.Disks, d)
	return nil
}

func (r *record) uses(tag string) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(r.Replicas)), func(p Place) bool { return p.Disk == tag })
}

// labelled returns the label of dir, which must belong to this node. If dir is empty, labelled creates the
// label.
func (l *Layout) labelled(dir string) (label, error) {
	b, err := readLabel(dir)
	switch {
	case err == nil && b.NodeID != l.node:
		return b, fmt.Errorf("%s belongs to node %v, but %s is the directory of node %v: check that node.dir is correct "+
			"and mounted, or empty %s to use it for this node",
			dir, b.NodeID, l.home, l.node, dir)
	case !errors.Is(err, fs.ErrNotExist):
		return b, err
	}
	entries, err := fsys.ReadDir(dir)
	if errors.Is(err, fs.ErrNotExist) {
		return b, fmt.Errorf("%s does not exist: mount the disk and create the directory", dir)
	}
	if err != nil {
		return b, err
	}
	for _, e := range entries {
		// The raft log may share a disk with replicas.
		if !slices.Contains([]string{"lost+found", identity.RaftDir, labelFile + durable.TmpSuffix}, e.Name()) {
			return b, fmt.Errorf("%s is not empty (it contains %s): a new disk needs its own directory", dir, e.Name())
		}
	}
	b = label{Format: format, NodeID: l.node, DiskID: identity.ID(1 + rand.Int64N(1<<62))}
	if l.dryRun {
		return b, nil
	}
	return b, errors.Join(writeJSON(filepath.Join(dir, labelFile), b), durable.SyncDir(filepath.Dir(dir)))
}

// Remove marks the disk with the given tag as removed. If the "lost" argument is true, Remove also deletes the
// layout's entries for the replicas on that disk.
func (l *Layout) Remove(tag string, lost bool) error {
	return l.edit(func(r *record) error {
		i := slices.IndexFunc(r.Disks, func(d Disk) bool { return d.Tag == tag })
		if i < 0 {
			return fmt.Errorf("the node has no disk %q", tag)
		}
		if r.Disks[i].Removed = true; !slices.ContainsFunc(r.Disks, func(d Disk) bool { return !d.Removed }) {
			return fmt.Errorf("%s is the last disk of the node: add another disk first", tag)
		}
		maps.DeleteFunc(r.Replicas, func(_ string, p Place) bool { return lost && p.Disk == tag })
		return nil
	})
}
