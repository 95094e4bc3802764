package host

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"time"
)

// trashHours is how long discarded replicas stay on disk. It counts hours of uptime, so that a jump
// of the wall clock cannot empty the trash.
const trashHours = 24

// keepTrash makes what is in the trash older while the server runs.
func (h *Host) keepTrash() {
	defer h.wg.Done()
	hourly := time.NewTicker(time.Hour)
	defer hourly.Stop()
	for {
		select {
		case <-h.ctx.Done():
			return
		case <-hourly.C:
		}
		if err := ageTrash(h.o.Dir, h.o.RemoveLog); err != nil {
			h.log.WithError(err).Warn("trash is not emptied")
		}
	}
}

// ageTrash makes everything in the trash of dir an hour older, and deletes what has
// been there for trashHours, with its log. Names end with the age, since a full disk has no room for
// a file that would hold it.
func ageTrash(dir string, removeLog func(group, replicaID int64) error) error {
	trash := filepath.Join(dir, "trash")
	entries, err := os.ReadDir(trash)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var errs []error
	for _, e := range entries {
		path := filepath.Join(trash, e.Name())
		name, hours, ours := trashAge(e.Name())
		switch {
		case !ours:
		case hours+1 >= trashHours:
			errs = append(errs, deleteReplica(path, removeLog))
		default:
			errs = append(errs, os.Rename(path, filepath.Join(trash, fmt.Sprintf("%s.%dh", name, hours+1))))
		}
	}
	return errors.Join(errs...)
}

// trashName is that of a replica's directory, and when it was moved aside.
var trashName = regexp.MustCompile(`^\d+\.\d+\.\d+-[0-9a-f]+\.\d+$`)

// trashAge reads the name that toTrash gave, with or without an age.
func trashAge(entry string) (name string, hours int, ours bool) {
	name = entry
	if at := strings.LastIndexByte(entry, '.'); at > 0 && strings.HasSuffix(entry, "h") {
		var err error
		if hours, err = strconv.Atoi(entry[at+1 : len(entry)-1]); err != nil {
			return entry, 0, false
		}
		name = entry[:at]
	}
	return name, hours, trashName.MatchString(name)
}
