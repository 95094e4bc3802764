// Package version says which Arion this is.
package version

import (
	"fmt"
	"runtime"
	"time"
)

// Release is the version of this tree.
const Release = "1.4.0"

// started is when the process started, near enough.
var started = time.Now()

// Line is the whole in one line.
func Line() string {
	return fmt.Sprintf("arion %s (%s) %s %s/%s", Release, Commit(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
}

// Info is what the server-info command of a role answers.
func Info(role string) string {
	return fmt.Sprintf("Arion %s %s (%s), %s, started at %s", role, Release, Commit(), runtime.Version(),
		started.Format("2006-01-02 15:04:05"))
}
