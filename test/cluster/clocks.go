package cluster

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/arionkv/arion/internal/clock"
)

// SetClock sets the wall clock of a server wrong by so much, 0 = right again.
func (c *Cluster) SetClock(name string, by time.Duration) error {
	if m := c.node(name).machine; m != nil {
		m.clock.setAhead(by)
		return nil
	}
	return setClock(c.Dir(name), by)
}

// SetClock sets the wall clock of a server wrong by so much, 0 = right again.
func (p *Processes) SetClock(name string, by time.Duration) error {
	return setClock(filepath.Join(p.Dir, name), by)
}

// SetClock sets the wall clock of a server wrong by so much, 0 = right again.
func (n *Networked) SetClock(name string, by time.Duration) error {
	return setClock(n.DataDir(name), by)
}

func setClock(dir string, by time.Duration) error {
	path := filepath.Join(dir, clock.FaultFile)
	if by != 0 {
		return os.WriteFile(path, []byte(by.String()), 0o644)
	}
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}
