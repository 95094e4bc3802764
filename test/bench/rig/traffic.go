package rig

import (
	"fmt"
	"os"
	"strings"
)

// DiskTraffic returns the bytes that the replica servers have read from the disk and written to it since
// they started. What the page cache has answered is not counted.
func (c *Stores) DiskTraffic() (read, written int64, err error) {
	for _, s := range c.replicas {
		text, err := os.ReadFile(fmt.Sprintf("/proc/%d/io", s.PID()))
		if err != nil {
			return 0, 0, err
		}
		var r, w int64
		_, fields, _ := strings.Cut(string(text), "read_bytes:")
		if _, err := fmt.Sscanf(fields, "%d\nwrite_bytes: %d", &r, &w); err != nil {
			return 0, 0, fmt.Errorf("io of process %d: %w", s.PID(), err)
		}
		read, written = read+r, written+w
	}
	return read, written, nil
}
