package follow

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"syscall"
	"testing"
	"time"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/apply"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/engine"
	"github.com/arionkv/arion/replica/engine/rocks"
	"github.com/arionkv/arion/replica/engine/rowcache"
)

func cpuTime() time.Duration {
	var u syscall.Rusage
	_ = syscall.Getrusage(syscall.RUSAGE_SELF, &u) // cannot fail for oneself
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// written is what the process has written, in bytes.
func written() (n int64) {
	b, _ := os.ReadFile("/proc/self/io") // elsewhere than on Linux it is not told
	_, _ = fmt.Sscanf(string(b), "rchar: %d\nwchar: %d", new(int64), &n)
	return n
}

// BenchmarkPuts applies entries of a hundred puts, as a leader makes them under load.
func BenchmarkPuts(b *testing.B) {
	const puts = 100
	for _, records := range []int{100_000, 2_000_000} {
		for _, follow := range []bool{false, true} {
			b.Run(fmt.Sprintf("records=%d/follow=%t", records, follow), func(b *testing.B) {
				base, err := rocks.NewOpener(rocks.DefaultConfig())
				if err != nil {
					b.Fatal(err)
				}
				o, err := rowcache.NewOpener(base, 64<<20)
				if err != nil {
					b.Fatal(err)
				}
				var op engine.Opener = o
				if os.Getenv("NOROWCACHE") != "" {
					op = base
				}
				e, err := op.Open(b.TempDir(), engine.Options{})
				if err != nil {
					b.Fatal(err)
				}
				a := apply.New(apply.Identity{}, apply.State{Slots: key.AllSlots})
				a.Remember(apply.NewKnown(16 << 20))
				batch := new(engine.Batch)
				var raw []byte
				value := make([]byte, 104)
				var outcomes []kv.Outcome
				put := func(next func() int) {
					raw = command.AppendHeader(raw[:0], command.Header{Kind: command.KindWrites, StampMS: uint64(time.Now().UnixMilli()), Follow: follow})
					for range puts {
						for i := 0; i < len(value); i += 8 { // half of it can be compressed
							binary.BigEndian.PutUint64(value[i:], uint64(rand.Uint32()))
						}
						n := next()
						k := key.AppendStored(nil, []byte("user"+strconv.Itoa(n/10)), []byte("field"+strconv.Itoa(n%10)))
						raw = command.AppendWrite(raw, &kv.Put{Key: k, Value: value}, nil)
					}
					entry, err := command.Decode(raw)
					if err != nil {
						b.Fatal(err)
					}
					batch.Reset()
					if outcomes, err = a.Apply(e, entry, a.State().AppliedIndex+1, batch, outcomes[:0]); err != nil {
						b.Fatal(err)
					}
					a.AppendState(batch)
					if err := e.Apply(batch); err != nil {
						b.Fatal(err)
					}
				}
				fill := 0
				for range records / puts {
					put(func() int { fill++; return fill - 1 })
				}
				b.ResetTimer()
				begin, before := cpuTime(), written()
				for b.Loop() {
					put(func() int { return rand.IntN(records) })
				}
				b.ReportMetric(float64((cpuTime()-begin).Nanoseconds())/float64(b.N*puts), "cpu-ns/put")
				b.ReportMetric(float64(written()-before)/float64(b.N*puts), "written-B/put")
				if err := e.Close(); err != nil {
					b.Fatal(err)
				}
				if err := o.Close(); err != nil {
					b.Fatal(err)
				}
			})
		}
	}
}
