//go:build unix

package embedded

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/memnet"
)

// source is a table that keeps changes, on a simulated clock, and a directory for its copy.
type source struct {
	*fakekv.Feed
	t       *testing.T
	cluster *fakekv.Cluster
	net     *memnet.Network
	dir     string
}

func withSource(t *testing.T, test func(*testing.T, *source)) {
	memnet.Run(t, func(t *testing.T, n *memnet.Network) {
		c := fakekv.Start(t, fakekv.Options{Nodes: 1, Listen: n.Listen})
		c.CreateTable("temp", 2)
		s := &source{c.Feed("temp", setting.ModelRecords), t, c, n, filepath.Join(t.TempDir(), "copy")}
		s.Put("h", "a", "1")
		test(t, s)
	})
}

func (s *source) try(table string, o Options) (*Reader, error) {
	o.Client = []client.Option{client.WithDialer(s.net.Dial)}
	r, err := Open(s.t.Context(), s.cluster.Metas(), table, s.dir, o)
	if err == nil {
		s.t.Cleanup(func() { require.NoError(s.t, r.Close()) })
	}
	return r, err
}

func (s *source) open(o Options) *Reader {
	s.t.Helper()
	r, err := s.try("temp", o)
	require.NoError(s.t, err)
	return r
}

// contents are the records of the hash key "h".
func contents(r *Reader) string {
	var all []string
	for _, rec := range r.Scan([]byte("h"), nil) {
		all = append(all, fmt.Sprintf("%s=%s", rec.SortKey, rec.Value))
	}
	return strings.Join(all, " ")
}

func TestOpenReturnsWhenCaughtUp(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		r := s.open(Options{})
		require.Equal(t, "a=1", contents(r))
		require.NoError(t, r.Close())
		s.Put("h", "b", "2")
		s.Remove("h", "a")
		again := s.open(Options{})
		require.Equal(t, "b=2", contents(again))
		require.Equal(t, r.gen.Load().number, again.generation().number, "it was not copied anew")
		time.Sleep(3 * time.Second)
		require.Less(t, again.Behind(), 1100*time.Millisecond)
	})
}

func TestOpenWithoutACluster(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		s.cluster.Meta(0).Stop()
		_, err := s.try("temp", Options{})
		require.ErrorIs(t, err, client.ErrUnavailable, "there is no copy to serve")
		require.NoError(t, s.cluster.Meta(0).Start())
		require.NoError(t, s.open(Options{}).Close())

		s.cluster.Meta(0).Stop()
		_, err = s.try("temp", Options{NeverStale: true})
		require.ErrorContains(t, err, "not caught up after 1m")
		var failures atomic.Int32
		r := s.open(Options{OnError: func(error) { failures.Add(1) }})
		require.Equal(t, "a=1", contents(r))
		require.GreaterOrEqual(t, r.Behind(), 2*time.Minute)
		require.Positive(t, failures.Load())

		s.Put("h", "a", "2")
		require.NoError(t, s.cluster.Meta(0).Start())
		time.Sleep(2 * time.Second)
		require.Equal(t, "a=2", contents(r))
	})
}

func TestOpenFailsAtOnceWhereWaitingIsOfNoUse(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		start := time.Now()
		_, err := s.try("other", Options{})
		require.ErrorIs(t, err, client.ErrTableNotFound)
		r := s.open(Options{})
		_, err = s.try("temp", Options{})
		require.ErrorIs(t, err, ErrLocked)
		require.NoError(t, r.Close())
		_, err = s.try("other", Options{})
		require.ErrorContains(t, err, `belongs to table "temp"`)
		require.Less(t, time.Since(start), time.Second)
	})
}

func TestSharedReaderTakesOver(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		first := s.open(Options{Shared: true})
		s.Put("h", "a", "2")
		time.Sleep(time.Millisecond)
		second := s.open(Options{Shared: true})
		require.Equal(t, "a=2", contents(second))
		require.NoError(t, first.Close())
		s.Put("h", "a", "3")
		time.Sleep(time.Second)
		require.Equal(t, "a=3", contents(second))
	})
}

func TestReadersNeverSeeHalfOfANewCopy(t *testing.T) {
	for _, removed := range []bool{false, true} {
		withSource(t, func(t *testing.T, s *source) {
			r := s.open(Options{})
			if removed {
				require.NoError(t, os.RemoveAll(s.dir))
			}
			s.LoseHistory()
			s.Remove("h", "a")
			s.Put("h", "b", "2")
			s.Put("h", "c", "3")
			var seen []string
			for range 600 {
				seen = append(seen, contents(r))
				time.Sleep(5 * time.Millisecond)
			}
			require.Equal(t, []string{"a=1", "b=2 c=3"}, slices.Compact(seen))
		})
	}
}

func TestWipeJudgesTheNewestVersion(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		s.Put("h", "b", "old")
		r := s.open(Options{})
		s.Put("h", "b", "new")
		s.Wipe(kv.WipeRule{What: kv.WipeAll, BeforeMS: uint64(time.Now().UnixMilli())})
		time.Sleep(time.Second)
		require.Equal(t, "b=new", contents(r))
	})
}

// Files are synced only now and then. Whatever a power failure leaves of them, the table is still there.
func TestOpenAfterPowerFailure(t *testing.T) {
	for name, damage := range map[string]func(dir string, n uint64) error{
		"no log":        func(dir string, n uint64) error { return os.Remove(logPath(dir, n)) },
		"empty log":     func(dir string, n uint64) error { return os.Truncate(logPath(dir, n), 0) },
		"zeroed log":    func(dir string, n uint64) error { return os.WriteFile(logPath(dir, n), make([]byte, 4096), 0o644) },
		"no records":    func(dir string, n uint64) error { return os.Truncate(logPath(dir, n), logHeader) },
		"empty current": func(dir string, _ uint64) error { return os.Truncate(filepath.Join(dir, "current"), 0) },
	} {
		t.Run(name, func(t *testing.T) {
			withSource(t, func(t *testing.T, s *source) {
				r := s.open(Options{})
				require.NoError(t, r.Close())
				require.NoError(t, damage(s.dir, r.generation().number))
				s.cluster.Meta(0).Stop()
				_, err := s.try("temp", Options{StartTimeout: time.Second})
				require.ErrorContains(t, err, "not caught up", "what is left is no copy to serve")
				require.NoError(t, s.cluster.Meta(0).Start())
				require.Equal(t, "a=1", contents(s.open(Options{})))
			})
		})
	}
}

func TestCopyOfAnotherTableIsNeverServed(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		first := s.open(Options{Shared: true})
		_, err := s.try("other", Options{Shared: true})
		require.ErrorContains(t, err, `belongs to table "temp"`)
		require.NoError(t, first.Close())
		s.cluster.Meta(0).Stop()
		_, err = s.try("other", Options{})
		require.ErrorIs(t, err, client.ErrInvalidArgument)
		require.Equal(t, "a=1", contents(s.open(Options{StartTimeout: time.Second})), "the refusals have left it alone")
	})
}

func TestDirectoryIsGivenToAnotherTable(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		s.cluster.CreateTable("other", 2)
		s.cluster.Feed("other", setting.ModelRecords).Put("h", "a", "foreign")
		r := s.open(Options{})
		require.NoError(t, os.RemoveAll(s.dir))
		other, err := s.try("other", Options{})
		require.NoError(t, err)
		time.Sleep(2500 * time.Millisecond)
		require.NoError(t, other.Close())
		time.Sleep(1500 * time.Millisecond)
		require.Equal(t, []string{"a=1", "a=foreign"}, []string{contents(r), contents(other)})
		require.ErrorContains(t, r.follower.lastError(), `belongs to table "other"`)
	})
}

func TestTablesOfOtherModelsAreRefused(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		s.cluster.CreateTable("ordered", 1)
		stored := key.AppendOrdered(key.AppendRow(nil, 0, key.RowRecord), "/a/b")
		s.cluster.Feed("ordered", setting.ModelOrdered).Append(feed.Change{Kind: feed.Put, Key: stored, Value: new(kv.Stamps).AppendTo(nil)})
		start := time.Now()
		_, err := s.try("ordered", Options{})
		require.ErrorContains(t, err, "model records")
		require.Less(t, time.Since(start), time.Second)
	})
	digest := bytes.Repeat([]byte{0xee}, 20)
	for _, c := range []client.Change{{Kind: client.ChangeDelete, HashKey: digest, Key: append([]byte{0, 0}, digest...)}, {Kind: client.ChangeDrop}} {
		require.ErrorContains(t, new(follower).take(&c), "model records")
	}
}

func TestRecordsExpireByTheLocalClock(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		end := time.Now().Add(time.Minute)
		s.Append(feed.Change{Kind: feed.Put, Key: key.AppendStored(nil, []byte("h"), []byte("a")), Value: []byte("2"), Expire: uint32(end.Unix() - key.EpochUnix)})
		r := s.open(Options{})
		require.NoError(t, r.Close())
		time.Sleep(time.Until(end) - 1)
		require.Equal(t, "a=2", contents(r))
		time.Sleep(1)
		require.Empty(t, contents(r))
	})
}

// Wipes are gathered, and must be done before the write that follows them in the same page.
func TestWriteAfterAWipeStays(t *testing.T) {
	w, r := openTest(t, t.TempDir())
	f := &follower{w: w}
	write := func(sortKey string) client.Change {
		return client.Change{Kind: client.ChangePut, HashKey: []byte("h"), Key: key.AppendStored(nil, []byte("h"), []byte(sortKey))}
	}
	wipe := func(sortKey string) client.Change {
		return client.Change{Kind: client.ChangeWipe, Slots: key.AllSlots, Wipe: client.Wipe{SortKey: []byte(sortKey)}}
	}
	var next client.Change // one variable for all, which a kept wipe must not refer to
	for _, next = range []client.Change{write("a"), write("b"), write("c"), wipe("a"), wipe("b"), write("b")} {
		require.NoError(t, f.take(&next))
	}
	require.NoError(t, f.wipe())
	require.Equal(t, "b= c=", contents(r))
	require.NoError(t, w.close())
}

// A counter is written while all that can happen to a copy does. A reader in another process never
// sees it go back, and always has what was written before UpTo.
func TestCopyNeverGoesBackOrClaimsTooMuch(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		rnd, writing := rand.New(rand.NewPCG(2, 2)), s.open(Options{})
		r, err := OpenReadOnly(s.dir)
		require.NoError(t, err)
		var written []time.Time
		seen := 0
		for i := range 120 {
			written = append(written, time.Now())
			s.Put("h", "n", strings.Repeat("|", len(written)))
			switch i % 60 {
			case 5:
				s.Split(0x8000)
			case 10:
				s.cluster.Node(0).DropConnections()
			case 15:
				s.LoseHistory()
			case 25, 50: // while it waits to copy anew, and while it follows
				require.NoError(t, writing.Close())
				writing = s.open(Options{})
			}
			time.Sleep(time.Duration(rnd.IntN(60)) * time.Millisecond)
			due, _ := slices.BinarySearchFunc(written, r.UpTo(), time.Time.Compare)
			value, _ := r.Get([]byte("h"), []byte("n"))
			require.GreaterOrEqual(t, len(value), max(seen, due), "write %d", i)
			seen = len(value)
		}
		time.Sleep(time.Second)
		require.Equal(t, "a=1 n="+strings.Repeat("|", 120), contents(r))
	})
}

func TestTableThatKeepsNoChanges(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		switchOff := func() *fakekv.Rule {
			refusal := &arion.ChangesResponse{Err: base.ErrorCodeOf(code.OperationDisabled), Hint: "set changes.keep"}
			return s.cluster.Script(fakekv.Match{RPC: frame.RPCArionChanges}, 0, fakekv.Action{Reply: refusal})
		}
		off := switchOff()
		_, err := s.try("temp", Options{})
		require.ErrorContains(t, err, "set changes.keep")
		require.Equal(t, 1, off.Hits(), "without a copy there is nothing to wait for")
		off.Remove()
		require.NoError(t, s.open(Options{}).Close())

		off = switchOff()
		s.Put("h", "a", "2")
		r := s.open(Options{StartTimeout: 2500 * time.Millisecond})
		require.Equal(t, "a=1", contents(r))
		off.Remove()
		time.Sleep(time.Second)
		require.Equal(t, "a=2", contents(r))
	})
}

// enlarge adds so many records, one to a page, that a copy takes several times the result.
func (s *source) enlarge() time.Duration {
	for i := range 60 {
		s.Put("other", fmt.Sprint(i), "x")
	}
	start := time.Now()
	require.NoError(s.t, s.open(Options{}).Close())
	require.NoError(s.t, os.RemoveAll(s.dir))
	return time.Since(start) / 4
}

// A copy cannot be resumed, so giving up at StartTimeout would keep a large table from ever being read.
func TestFirstCopyMayTakeLongerThanTheStartTimeout(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		o, opened := Options{Shared: true, StartTimeout: s.enlarge()}, make(chan error)
		for range 2 { // one copies, and the other waits for it
			go func() {
				r, err := s.try("temp", o)
				if err == nil {
					assert.Len(t, r.Scan([]byte("other"), nil), 60)
				}
				opened <- err
			}()
			synctest.Wait()
		}
		require.NoError(t, errors.Join(<-opened, <-opened))
	})
}

func TestFirstCopyThatStallsIsGivenUp(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		timeout := s.enlarge()
		time.AfterFunc(timeout*3/2, s.cluster.Node(0).Stop)
		start := time.Now()
		_, err := s.try("temp", Options{StartTimeout: timeout})
		require.ErrorContains(t, err, "not caught up")
		require.Equal(t, 3*timeout, time.Since(start), "at the end of the first period without a record")
	})
}

func TestOpenDoesNotChaseATableThatIsBeingWritten(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		require.NoError(t, s.open(Options{}).Close())
		s.Put("h", "a", "2")
		var writer sync.WaitGroup
		defer writer.Wait()
		writer.Go(func() { // ten times as fast as the feed delivers
			for range 500 {
				time.Sleep(time.Millisecond)
				s.Put("other", "n", "x")
			}
		})
		start := time.Now()
		require.Equal(t, "a=2", contents(s.open(Options{})))
		require.Less(t, time.Since(start), 200*time.Millisecond, "delivering all of it takes five seconds")
	})
}

func TestContextOfOpenBoundsOnlyTheWaiting(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		ctx, cancel := context.WithCancel(t.Context())
		r, err := Open(ctx, s.cluster.Metas(), "temp", s.dir, Options{Client: []client.Option{client.WithDialer(s.net.Dial)}})
		cancel()
		require.NoError(t, err)
		defer r.Close()
		s.Put("h", "a", "2")
		time.Sleep(50 * time.Millisecond)
		require.Equal(t, "a=2", contents(r), "and a change is visible before the next mark")
	})
}

func TestFirstCopyThatKeepsStartingOverIsGivenUp(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		every := s.enlarge()
		var spoiler sync.WaitGroup
		defer spoiler.Wait()
		spoiler.Go(func() {
			for range 100 {
				time.Sleep(every)
				s.LoseHistory()
			}
		})
		_, err := s.try("temp", Options{StartTimeout: 2 * time.Second})
		require.ErrorIs(t, err, client.ErrChangesLost)
	})
}

// byHand returns a follower without a goroutine, and a feed that has delivered its first page.
func (s *source) byHand() (*follower, *Reader, *client.Changes) {
	c, err := client.Open(s.t.Context(), s.cluster.Metas(), client.WithDialer(s.net.Dial))
	require.NoError(s.t, err)
	changes, err := c.Table("temp").Changes(s.t.Context(), client.ChangesOptions{})
	require.NoError(s.t, err)
	_, err = changes.Next()
	require.NoError(s.t, err)
	w, r := openTest(s.t, s.dir)
	s.t.Cleanup(func() { require.NoError(s.t, errors.Join(changes.Close(), c.Close(), w.close())) })
	return &follower{w: w, caughtUp: make(chan struct{})}, r, changes
}

// The feed delivers a wipe only once. If the cursor passed one that could not be written, the copy
// would keep its records for ever.
func TestCursorDoesNotPassAWipeThatFailed(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		f, r, changes := s.byHand()
		put(t, f.w, "h", "a", "1", 0)
		require.NoError(t, f.w.mark("before", 1000))
		wipeAll := client.Change{Kind: client.ChangeWipe, Slots: key.AllSlots, Wipe: client.Wipe{All: true}}
		betweenMarks := progress{target: time.Now(), marked: time.Now()}

		writable := f.w.file
		f.w.file = nil // every write fails
		require.NoError(t, f.take(&wipeAll))
		require.Error(t, f.checkpoint(changes, &betweenMarks))
		require.Equal(t, "before", f.w.reached())

		f.w.file = writable
		require.NoError(t, f.take(&wipeAll))
		require.NoError(t, f.checkpoint(changes, &betweenMarks))
		require.EqualValues(t, changes.Cursor(), f.w.reached())
		require.Empty(t, contents(r))
	})
}

// Open must not return before other processes can tell from the mark that the copy is complete.
func TestCopyIsNotServedBeforeItsMarkIsWritten(t *testing.T) {
	withSource(t, func(t *testing.T, s *source) {
		f, r, changes := s.byHand()
		writable := f.w.file
		f.w.file = nil
		require.Error(t, f.checkpoint(changes, new(progress)))
		require.False(t, f.serving())

		f.w.file = writable
		require.NoError(t, f.checkpoint(changes, new(progress)))
		require.True(t, f.serving())
		require.Equal(t, changes.Until(), r.UpTo())
	})
}
