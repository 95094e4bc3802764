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

// trashHours is how long discarded replicas stay on disk. It counts hours of uptime, so that a jump
// of the wall clock cannot empty the trash.
const trashHours = 24

// keepTrash ages the trash once an hour until the host closes, and empties that of each disk that is low.
// A begun hour is lost at a restart, so the trash may be kept for longer than trashHours.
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

// ageTrash makes everything in the trash of dir an hour older, and deletes what has
// been there for trashHours, with its log. Names end with the age, since a full disk has no room for
// a file that would hold it.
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
			continue // somebody else has put it there
		}
		if isDisputed(path) {
			continue
		}
		if hours, _ := strconv.Atoi(parts[2]); hours+1 < trashHours { // no age is 0
			errs = append(errs, fsys.Rename(path, filepath.Join(trash, fmt.Sprintf("%s.%dh", parts[1], hours+1))))
		} else {
			errs = append(errs, deleteReplica(path, removeLog))
		}
	}
	return errors.Join(errs...)
}

// trashName matches the name that ToTrash gave, and the age in hours behind it if there is one.
var trashName = regexp.MustCompile(`^(\d+\.\d+\.\d+-[0-9a-f]+\.\d+)(?:\.(\d{1,9})h)?$`)
