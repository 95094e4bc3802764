package peer

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/arionkv/arion/test/bench/load"
	"github.com/arionkv/arion/test/bench/rig"
)

// Sync declares the benchmark of synced appends to a file, which set the lower limit for the latency of a put.
func Sync(l *rig.Lab) func(context.Context) error {
	size := l.Int("size", 128, "bytes of each write")
	length := l.Duration("duration", 5*time.Second, "length of the run")
	return func(ctx context.Context) error {
		f, err := os.Create(filepath.Join(l.Dir, "log"))
		if err != nil {
			return err
		}
		defer f.Close()
		block := make([]byte, *size)
		r, err := load.Plan{Callers: 1, Length: *length}.Repeat(ctx, func(int) error {
			_, err := f.Write(block)
			return cmp.Or(err, f.Sync())
		})
		if err == nil {
			fmt.Printf("%d syncs: %s\n", r.Operations, r.Percentiles())
		}
		return err
	}
}
