package client_test

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
)

func follow(t *testing.T, s *sim, o client.ChangesOptions) *client.Changes {
	c := must(s.tab.Changes(within(t, 10*time.Minute), o))
	t.Cleanup(func() { require.NoError(t, c.Close()) })
	return c
}

// catchUp gives the changes until c says that it has delivered all that were made.
func catchUp(c *client.Changes) (got []client.Change) {
	for now := time.Now(); !c.Until().After(now); {
		if next := must(c.Next()); next.Kind != 0 {
			got = append(got, next)
		}
	}
	return got
}

func summary(changes []client.Change) (out []string) {
	for _, c := range changes {
		out = append(out, fmt.Sprintf("%v %s/%s=%s", c.Kind, c.HashKey, c.SortKey, c.Value))
	}
	return out
}

func TestChangesBeginNowAndResumeAtTheCursor(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		f := s.Feed("temp", setting.ModelRecords)
		f.Put("h", "s", "before")
		c := follow(t, s, client.ChangesOptions{})
		require.Zero(t, c.Until())
		f.Put("h", "s", "1")
		f.Put("h", "s", "2")
		f.Remove("h", "s")
		for first, err := range c.All() {
			require.NoError(t, err)
			require.Equal(t, b("1"), first.Value)
			break
		}
		time.Sleep(time.Second) // what is fetched ahead is not delivered
		resumed := follow(t, s, client.ChangesOptions{Cursor: c.Cursor(), Copy: true})
		require.Equal(t, []string{"put h/s=2", "delete h/s="}, summary(catchUp(resumed)))
	})
}

// A copy that is made during writes, splits and failures ends as the table is, and no record goes back.
func TestCopyAndChangesAgainstAModel(t *testing.T) {
	for seed := range uint64(6) {
		simulate(t, func(t *testing.T, s *sim) {
			rnd, f := rand.New(rand.NewPCG(seed, 0)), s.Feed("temp", setting.ModelRecords)
			table, copied, newest, writes := map[string]string{}, map[string]string{}, map[string]string{}, 0
			write := func() {
				writes++
				if k := fmt.Sprint(rnd.IntN(25)); rnd.IntN(4) == 0 {
					delete(table, k)
					f.Remove(k, "")
				} else {
					table[k] = fmt.Sprintf("%04d", writes)
					f.Put(k, "", table[k])
				}
			}
			apply := func(c client.Change) {
				switch k := string(c.HashKey); c.Kind {
				case client.ChangeDelete:
					delete(copied, k)
				case client.ChangePut:
					require.Greater(t, string(c.Value), newest[k], "seed %d, record %s", seed, k)
					copied[k], newest[k] = string(c.Value), string(c.Value)
				}
			}
			for range 40 {
				write()
			}
			c := follow(t, s, client.ChangesOptions{Copy: true})
			for range 80 {
				switch rnd.IntN(20) {
				case 0:
					f.Split(uint32(1+rnd.IntN(7)) * 0x2000)
				case 1:
					s.Node(rnd.IntN(3)).DropConnections()
				}
				write()
				apply(must(c.Next()))
			}
			for _, change := range catchUp(c) {
				apply(change)
			}
			require.Equal(t, table, copied, "seed %d", seed)
			require.Empty(t, catchUp(follow(t, s, client.ChangesOptions{Cursor: c.Cursor()})))
		})
	}
}

func TestUntilWaitsForTheSlowestShard(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Feed("temp", setting.ModelRecords).Split(0x8000)
		c := follow(t, s, client.ChangesOptions{})
		catchUp(c)
		down, since := s.Script(fakekv.Match{RPC: frame.RPCArionChanges, Partition: 2}, 0, fakekv.Action{Error: "ERR_BUSY"}), time.Now()
		for time.Since(since) < time.Second {
			must(c.Next())
		}
		require.WithinDuration(t, since, c.Until(), 50*time.Millisecond)
		time.Sleep(time.Minute) // longer than any call waits
		down.Remove()
		catchUp(c)
	})
}

func TestChangesEndForGood(t *testing.T) {
	ok := base.ErrorCodeOf(code.OK)
	for want, end := range map[error]func(*sim, *fakekv.Feed, *client.Changes){
		client.ErrChangesLost: func(_ *sim, f *fakekv.Feed, _ *client.Changes) { f.LoseHistory() },
		client.ErrDenied:      func(s *sim, _ *fakekv.Feed, _ *client.Changes) { s.refuse(frame.RPCArionChanges, 0, code.ACLDeny) },
		client.ErrClosed:      func(s *sim, _ *fakekv.Feed, _ *client.Changes) { _ = s.tab.Client().Close() },
		context.Canceled:      func(_ *sim, _ *fakekv.Feed, c *client.Changes) { _ = c.Close() },
		client.ErrProtocol: func(s *sim, _ *fakekv.Feed, _ *client.Changes) {
			s.reply(frame.RPCArionChanges, &arion.ChangesResponse{Err: ok, EndSlot: key.SlotCount, Page: b("\x01\x7f")})
		},
	} {
		simulate(t, func(t *testing.T, s *sim) {
			f := s.Feed("temp", setting.ModelRecords)
			c := follow(t, s, client.ChangesOptions{})
			end(s, f, c)
			for _, err := range c.All() {
				require.ErrorIs(t, err, want)
			}
			require.ErrorIs(t, errOf(c.Next()), want)
		})
	}
}

func TestShardThatEndsBeforeItBegins(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Script(fakekv.Match{RPC: frame.RPCArionChanges}, 100, fakekv.Action{Reply: &arion.ChangesResponse{Err: base.ErrorCodeOf(code.OK), EndSlot: 0x8000}})
		require.ErrorIs(t, errOf(s.tab.Changes(t.Context(), client.ChangesOptions{})), client.ErrProtocol)
	})
}

func TestFilterKeepsTheEndsOfSteps(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		var w feed.Writer
		w.Reset(1000)
		for _, step := range [][]string{{"a", "b", "hidden"}, {"hidden"}, {"hidden", "c"}} {
			for _, sortKey := range step {
				w.Remove(key.AppendStored(nil, b("h"), b(sortKey)))
			}
			w.End()
		}
		s.reply(frame.RPCArionChanges, &arion.ChangesResponse{Err: base.ErrorCodeOf(code.OK), EndSlot: key.SlotCount, Page: feed.AppendBatch(nil, 7, w.Bytes())})
		c := follow(t, s, client.ChangesOptions{Where: func(_, sortKey []byte) bool { return string(sortKey) != "hidden" }})
		for _, want := range []string{"a 1 false", "b 2 true", "c 6 true"} {
			got := must(c.Next())
			require.Equal(t, want, fmt.Sprintf("%s %d %v", got.SortKey, got.Place, got.Ends))
		}
	})
}

// A record that was copied after a wipe has survived it, though the wipe is delivered later.
func TestWipeSparesWhatWasCopiedAfterIt(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		f := s.Feed("temp", setting.ModelRecords)
		c := follow(t, s, client.ChangesOptions{Copy: true})
		f.Wipe(kv.WipeRule{What: kv.WipeAll})
		f.Put("h", "s", "v")
		got := catchUp(c)
		require.Equal(t, []string{"put h/s=v", "wipe /="}, summary(got))
		written := got[0].Written
		require.False(t, got[1].Wipes(b("h"), b("s"), written))

		f.Wipe(kv.WipeRule{What: kv.WipePrefix, Name: b("s"), Spare: b("spared"), BeforeMS: uint64(time.Now().UnixMilli())})
		wipe := catchUp(c)[0]
		require.True(t, wipe.Wipes(b("h"), b("s"), written))
		require.False(t, wipe.Wipes(b("h"), b("s"), time.Now()))
		require.False(t, wipe.Wipes(b("h"), b("spared"), written))
		require.False(t, wipe.Wipes(b("h"), b("other"), written))
	})
}

func TestChangesOfOrderedTablesHideInternalRows(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		f := s.Feed("temp", setting.ModelOrdered)
		c := follow(t, s, client.ChangesOptions{})
		record := key.AppendOrdered(key.AppendRow(nil, 0, key.RowRecord), "/a/b")
		f.Append(feed.Change{Kind: feed.Put, Key: key.AppendNumbered(nil, 0, key.RowSession, 1), Value: b("session")})
		f.Append(feed.Change{Kind: feed.Put, Key: record, Value: append(new(kv.Stamps).AppendTo(nil), "v"...)})
		got := catchUp(c)
		require.Len(t, got, 1)
		require.Equal(t, "/a/b=v", fmt.Sprintf("%s=%s", got[0].HashKey, got[0].Value))
	})
}

func TestChangesOfBins(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		f, name := s.Feed("temp", setting.ModelBins), client.BinName("people", "ada")
		c, stored := follow(t, s, client.ChangesOptions{}), append([]byte{0, 0}, name.Digest...)
		write := kv.Operate{Key: stored, Set: b("people"), Ops: aerospike.AppendOp(nil, bins.OpWrite, bins.ParticleString, "city", b("Turin"))}
		after, _, err := row.Write(&write, nil, row.Now{})
		require.NoError(t, err)
		f.Append(feed.Change{Kind: feed.Put, Key: stored, Value: after.Row.AppendTo(nil)})
		got := catchUp(c)[0]
		require.Equal(t, [][]byte{name.Digest, b("people"), nil}, [][]byte{got.HashKey, got.Set, got.Value})
		require.Equal(t, []client.Bin{{Name: "city", Type: bins.ParticleString, Value: b("Turin")}}, got.Bins)

		f.Append(feed.Change{Kind: feed.Put, Key: stored, Value: b("no row")})
		for _, err = range c.All() {
		}
		require.ErrorIs(t, err, client.ErrProtocol)
	})
}

func TestDamagedChangesCursors(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		s.Feed("temp", setting.ModelRecords).Split(0x8000)
		good := string(must(base64.RawURLEncoding.DecodeString(string(follow(t, s, client.ChangesOptions{}).Cursor()))))
		for from, to := range map[string]string{
			`"temp"`: `"other"`, `"Format":1`: `"Format":2`, `"History":1`: `"History":0`, `}`: ``,
			`"to":32768`: `"to":32767`, `"from":32768`: `"from":1`, `"to":65536`: `"to":65535`,
		} {
			bad := client.ChangesCursor(base64.RawURLEncoding.EncodeToString(b(strings.Replace(good, from, to, 1))))
			require.ErrorIs(t, errOf(s.tab.Changes(t.Context(), client.ChangesOptions{Cursor: bad})), client.ErrInvalidArgument, from)
		}
	})
}

func TestRecordThatDoesNotFitItsModelEndsTheFeed(t *testing.T) {
	for model, stored := range map[setting.Model][]byte{
		setting.ModelRecords: {0, 0, 0, 9, 'h'}, // shorter than its hash key
		setting.ModelOrdered: key.AppendOrdered(key.AppendRow(nil, 0, key.RowRecord), "/a"),
		setting.ModelBins:    append([]byte{0, 0}, ada.Digest...),
	} {
		simulate(t, func(t *testing.T, s *sim) {
			f := s.Feed("temp", model)
			c := follow(t, s, client.ChangesOptions{})
			before := c.Cursor()
			f.Append(feed.Change{Kind: feed.Put, Key: stored, Value: []byte{0xff}})
			for _, err := range c.All() {
				require.ErrorIs(t, err, client.ErrProtocol, model)
			}
			require.Equal(t, before, c.Cursor(), "the change is not passed over")
		})
	}
}

// A feed has everything only when it has passed the clock of every shard, whichever is ahead.
func TestChangesClockIsTheLatestOfAllShards(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		for _, clocks := range [][2]int64{{7000, 5000}, {5000, 7000}} {
			answer(t, s, fakekv.Match{RPC: frame.RPCArionChanges}, func(q *arion.ChangesRequest) frame.Message {
				assert.Zero(t, q.WaitMs, "an idle shard must answer at once")
				return &arion.ChangesResponse{Err: base.ErrorCodeOf(code.OK), UntilMs: clocks[q.Slot/0x8000], EndSlot: q.Slot + 0x8000}
			})
			require.Equal(t, time.UnixMilli(7000), must(toolapi.Of(s.tab).ChangesClock(t.Context())))
		}
	})
}

// Deletes and drops have no row to decode. A drop has no key either, so Where must not hide it: the
// consumer would keep records that are gone.
func TestRemovalsFromATableOfBins(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		f := s.Feed("temp", setting.ModelBins)
		c := follow(t, s, client.ChangesOptions{Where: func(digest, _ []byte) bool { return bytes.Equal(digest, ada.Digest) }})
		f.Append(feed.Change{Kind: feed.Remove, Key: append([]byte{0, 0}, bob.Digest...)})
		f.Append(feed.Change{Kind: feed.Remove, Key: append([]byte{0, 0}, ada.Digest...)})
		f.Append(feed.Change{Kind: feed.Drop, Key: b("people"), Slots: key.AllSlots})

		got := catchUp(c)
		require.Len(t, got, 2)
		require.Equal(t, client.ChangeDelete, got[0].Kind)
		require.Equal(t, ada.Digest, got[0].HashKey)
		require.Equal(t, "drop people", fmt.Sprintf("%v %s", got[1].Kind, got[1].Key))
		require.Equal(t, key.AllSlots, got[1].Slots)
	})
}

// A consumer that is slow must not make the client buffer the backlog of a table.
func TestFeedFetchesOnlyOnePageAhead(t *testing.T) {
	simulate(t, func(t *testing.T, s *sim) {
		f := s.Feed("temp", setting.ModelRecords)
		c := follow(t, s, client.ChangesOptions{})
		for range 10 {
			f.Put("h", "s", "v")
		}

		time.Sleep(time.Second)
		require.Equal(t, 2, s.Count(frame.RPCArionChanges), "the position, and the first page")
		must(c.Next())
		time.Sleep(time.Second)
		require.Equal(t, 3, s.Count(frame.RPCArionChanges))
	})
}
