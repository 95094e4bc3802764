// Package sandbox tells a test whether it runs beside the private Docker engine or Kubernetes node of run.sh.
package sandbox

import (
	"bytes"
	"os"
)

// Active reports whether this process runs inside run.sh with the given mode. The tests delete containers and pods, so
// the environment variable alone is not proof enough: the first process must also be the sandbox's.
func Active(mode string) bool {
	first, err := os.ReadFile("/proc/1/cmdline")
	return err == nil && bytes.Contains(first, []byte("test/sandbox/init.sh")) && os.Getenv("ARION_SANDBOX") == mode
}
