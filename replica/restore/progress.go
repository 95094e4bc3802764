package restore

import (
	"fmt"
	"time"
)

// A Progress function receives status messages for operators while archived changes are being read. If it
// returns an error, the restore stops.
type Progress func(text string) error

// progressEvery is the minimum interval between progress messages. It matches the interval at which a server
// reports to the meta servers.
const progressEvery = time.Second

// between returns a function that reports the progress of a pass over the changes from fromMS to untilMS. Call
// that function with the time of each change. The string argument is the verb for the progress message, such as
// "replayed".
func (p Progress) between(fromMS, untilMS uint64, done string) func(stampMS uint64) error {
	var told time.Time
	return func(stampMS uint64) error {
		if time.Since(told) < progressEvery {
			return nil
		}
		told = time.Now()
		percent := 100 * (max(stampMS, fromMS) - fromMS) / (max(untilMS, fromMS+1) - fromMS)
		return p(fmt.Sprintf("restoring from a backup: %d %% of the archived changes %s", percent, done))
	}
}
