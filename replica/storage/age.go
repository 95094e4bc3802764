package storage

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"regexp"
	"strconv"
	"time"

	"github.com/arionkv/arion/internal/env/fsys"
)

// trashHours is how long discarded replicas stay on disk. It is measured in hours of uptime, so that a jump
// of the wall clock cannot empty the trash.
const trashHours = 24

// keepTrash ages the trash once an hour, and empties the trash of any disk that runs low on space. It runs
// until the host closes. A partial hour is lost on restart, so the trash may be kept for longer than
// trashHours.
func (s *Set) keepTrash() {
	hourly := time.NewTicker(time.Hour)
	defer hourly.Stop()
	for {
		var err error
		select {
		case <-s.ctx.Done():
			return
		case <-hourly.C:
			s.trashMu.Lock()
			for _, d := range s.WorkingDisks() {
				err = errors.Join(err, ageTrash(d.dir, s.RemoveLog))
			}
			s.trashMu.Unlock()
		case <-s.diskLow:
			for _, d := range s.WorkingDisks() {
				_, failed := s.emptyTrashOf(d.dir, d.Low)
				err = errors.Join(err, failed)
			}
		}
		s.TrashTask.Report(err)
		if err != nil {
			s.Log.WithError(err).Warn("cannot empty the trash")
		}
	}
}

// ageTrash adds one hour to the age of everything in the trash of dir, and deletes replicas that have reached
// trashHours, together with their raft logs. The age is stored as a suffix of the name, because a full disk
// has no room for a separate file.
func ageTrash(dir string, removeLog func(group, replicaID int64) error) error {
	trash := filepath.Join(dir, trashDir)
	entries, err := fsys.ReadDir(trash)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	errs := []error{err}
	for _, e := range entries {
		path := filepath.Join(trash, e.Name())
		parts := trashName.FindStringSubmatch(e.Name())
		if parts == nil {
			continue // not created by ToTrash
		}
		if isDisputed(path) {
			continue
		}
		if hours, _ := strconv.Atoi(parts[2]); hours+1 < trashHours { // a name without an age suffix has age 0
			errs = append(errs, fsys.Rename(path, filepath.Join(trash, fmt.Sprintf("%s.%dh", parts[1], hours+1))))
		} else {
			errs = append(errs, deleteReplica(path, removeLog))
		}
	}
	return errors.Join(errs...)
}

// trashName matches a name created by ToTrash, with an optional suffix for the age in hours.
var trashName = regexp.MustCompile(`^(\d+\.\d+\.\d+-[0-9a-f]+\.\d+)(?:\.(\d{1,9})h)?$`)
