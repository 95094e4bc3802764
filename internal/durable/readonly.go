package durable

import (
	"errors"
	"fmt"
	"syscall"
)

// ExplainReadOnly adds advice to the error of a write to a read-only file system, and returns other
// errors as they are. The packaged services see every directory but their own as read-only, so the
// bare error sends an operator to a disk that is in order.
func ExplainReadOnly(err error) error {
	if !errors.Is(err, syscall.EROFS) {
		return err
	}
	return fmt.Errorf("%w; under systemd, allow the directory with ReadWritePaths= in a drop-in "+
		"(systemctl edit arion-meta arion-replica) and restart the server: see docs/start/install.md, Other directories", err)
}
