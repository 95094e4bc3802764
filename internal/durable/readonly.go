package durable

import (
	"errors"
	"fmt"
	"syscall"
)

// ExplainReadOnly adds advice to an error caused by a read-only file system, and returns other errors
// unchanged. The packaged systemd services can write only to their own directories, so without the advice an
// operator would suspect a healthy disk.
func ExplainReadOnly(err error) error {
	if !errors.Is(err, syscall.EROFS) {
		return err
	}
	return fmt.Errorf("%w; under systemd, allow the directory with ReadWritePaths= in a drop-in "+
		"(systemctl edit arion-meta arion-replica) and restart the server: see docs/start/install.md, Other directories", err)
}
