package command

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
)

// feedOf has temp keep changes, and answer with these pages in turn. Each letter is a put of that hash key.
func (s *testShell) feedOf(pages ...string) {
	s.kv.Script(fakekv.Match{RPC: frame.RPCArionChanges}, 0, fakekv.Action{Delay: 100 * time.Millisecond, Answer: func(_ *fakekv.Node, args []byte) frame.Message {
		q := arion.NewChangesRequest()
		assert.NoError(s.t, frame.Decode(args, q))
		reply := &arion.ChangesResponse{Err: codeOK, History: 1, Version: q.Version, EndSlot: key.SlotCount}
		if q.History != 0 && int(q.Version) < len(pages) {
			var w feed.Writer
			w.Reset(1)
			for _, letter := range []byte(pages[q.Version]) {
				w.Put(key.AppendStored(nil, []byte{letter}, nil), nil, 0, false)
				w.End()
			}
			reply.Version++
			reply.Page = feed.AppendBatch(nil, uint64(reply.Version), w.Bytes())
		}
		return reply
	}})
}

// changedKeys joins the hash keys of lines of changes.
func changedKeys(t *testing.T, lines string) (keys string) {
	for line := range strings.Lines(lines) {
		var change struct {
			HashKey struct{ UTF8 string } `json:"hash_key"`
		}
		require.NoError(t, json.Unmarshal([]byte(line), &change), line)
		keys += change.HashKey.UTF8
	}
	return keys
}

// docs/guides/changes.md: a file is gone on with, and has no change twice.
func TestChangesIntoAFile(t *testing.T) {
	follow := func(s *testShell) string {
		s.ctrlCAfter(3 * keepEvery)
		s.ok("changes --to f")
		return changedKeys(s.t, s.read("f"))
	}
	scenario(t, "after a crash", func(t *testing.T, s *testShell) {
		s.feedOf("a", "b", "c")
		s.ok("changes --to f -n 1")
		s.write("f", s.read("f")+`{"half a li`)
		require.Equal(t, "abc", follow(s))
		require.Equal(t, "abc", follow(s))
	})
	scenario(t, "after a crash at the first change", func(t *testing.T, s *testShell) {
		s.feedOf()
		require.Empty(t, follow(s))
		s.write("f", `{"half a li`)
		s.feedOf("a")
		require.Equal(t, "a", follow(s))
	})
	scenario(t, "no line is there before a cursor", func(t *testing.T, s *testShell) {
		s.feedOf("a")
		time.AfterFunc(keepEvery/2, func() { assert.FileExists(t, "f.cursor") })
		follow(s)
	})
	scenario(t, "after a count that ends inside a page", func(t *testing.T, s *testShell) {
		s.feedOf("a", "bcd", "e")
		s.ok("changes --to f -n 2")
		require.Equal(t, "abcde", follow(s))
	})
	scenario(t, "after a failure", func(t *testing.T, s *testShell) {
		s.feedOf("ab")
		time.AfterFunc(keepEvery/2, func() { s.refuse(frame.RPCArionChanges, "ERR_ACL_DENY") })
		s.ends(ExitRefused, "changes --to f")
		s.feedOf("ab", "c")
		require.Equal(t, "abc", follow(s))
	})
	scenario(t, "that has lost lines", func(t *testing.T, s *testShell) {
		s.feedOf("a")
		follow(s)
		s.write("f", "")
		require.Contains(t, s.ends(ExitFailed, "changes --to f"), "shorter")
	})
	scenario(t, "that is somebody else's", func(t *testing.T, s *testShell) {
		s.feedOf("a", "b")
		s.ok("changes --to f -n 1")
		precious := strings.Repeat("precious", 100)
		s.write("other", precious)
		s.ends(ExitFailed, "changes -n 1 --to other")
		s.ends(ExitFailed, "changes -n 1 --to other --cursor_file f.cursor")
		require.Equal(t, precious, s.read("other"))
	})
}

func TestCountOfChanges(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.feedOf("abc", "d")
		require.Equal(t, "ab", changedKeys(t, s.ok("changes -n 2")))
		require.Equal(t, "abc", changedKeys(t, s.ok("changes -n 2 --cursor_file c")), "a cursor stands only between pages")
		require.Equal(t, "d", changedKeys(t, s.ok("changes -n 1 --cursor_file c")))
	})
}

func TestChangesThatCannotBeFollowed(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("c", "{")
		require.Contains(t, s.ends(ExitFailed, "changes --cursor_file c"), "delete c")
		s.rejects(map[string]string{"changes --to nats://host:4222": "SUBJECT"})
		s.refuse(frame.RPCArionChanges, "ERR_OPERATION_DISABLED")
		require.Contains(t, s.ends(ExitFailed, "changes"), setting.KeepChanges)
	})
}

func TestCursorStaysBeforeChangesThatWereNotPrinted(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.feedOf("ab", "c")
		s.Printer.Out = new(closedPipe)
		s.ends(ExitFailed, "changes -n 3 --cursor_file c")
		s.Printer.Out = &s.out
		require.Equal(t, "a", changedKeys(t, s.ok("changes -n 1 --cursor_file c"))[:1])
	})
}

func TestChangesNeedAWritableCursor(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.feedOf("a")
		require.Contains(t, s.ends(ExitFailed, "changes -n 1 --to f --cursor_file missing/c"), "missing/c")
		require.Empty(t, s.read("f"))
	})
}

func TestInterruptHidesNoUnsavedCursor(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.feedOf("a")
		require.NoError(t, os.Mkdir("d", 0o700))
		time.AfterFunc(keepEvery/2, func() { assert.NoError(t, os.RemoveAll("d")) })
		s.ctrlCAfter(keepEvery * 3 / 4)
		text := s.ends(ExitFailed, "changes --to f --cursor_file d/c -o json")
		require.True(t, json.Valid([]byte(text)), text)
		require.NotContains(t, text, `"ok":true`)
	})
}

// feedMirror is a consumer of printed changes that knows nothing but docs/reference/changes.md. It holds
// the last put of each hash key.
type feedMirror map[string]printedChange

type printedChange struct {
	Change         string
	HashKey        struct{ UTF8 string } `json:"hash_key"`
	Value          struct{ UTF8 string }
	Version, Place int
	Slot           uint16
	Slots          key.Slots
}

func (m feedMirror) apply(c printedChange) {
	switch c.Change {
	case "put":
		m[c.HashKey.UTF8] = c
	case "delete":
		delete(m, c.HashKey.UTF8)
	case "wipe":
		maps.DeleteFunc(m, func(_ string, r printedChange) bool {
			copiedAfterwards := r.Place == 0 && r.Version >= c.Version
			return c.Slots.Has(r.Slot) && !copiedAfterwards
		})
	}
}

// A wipe can fall between any two pages of a copy, and records can be written again in the same
// millisecond, so that their times do not tell the order. The documented rule must still lead to
// the content of the table, also if the copy is resumed from its cursor.
func TestMirrorOfACopySurvivesAWipe(t *testing.T) {
	for _, resumed := range []bool{false, true} {
		scenario(t, fmt.Sprint("resumed=", resumed), func(t *testing.T, s *testShell) {
			for pages := 1; pages <= 4; pages++ {
				table := s.kv.Feed("temp", setting.ModelRecords)
				table.Split(key.SlotCount / 2)
				for _, k := range strings.Fields("a b c d e f") {
					table.Put(k, "", "old")
				}
				mirror, printed := feedMirror{}, 0
				s.Printer.Out = writerFunc(func(line []byte) {
					var c printedChange
					require.NoError(t, json.Unmarshal(line, &c))
					mirror.apply(c)
					if printed++; printed == pages {
						table.Wipe(kv.WipeRule{What: kv.WipeAll})
						for _, k := range strings.Fields("a c e f g") {
							table.Put(k, "", "new")
						}
						table.Remove("c", "")
					}
				})
				line := fmt.Sprint("changes --copy --cursor_file c", pages)
				if resumed {
					s.ok(line + " -n 3")
				}
				s.ctrlCAfter(300 * time.Millisecond)
				s.ok(line)

				got := map[string]string{}
				for k, r := range mirror {
					got[k] = r.Value.UTF8
				}
				require.Equal(t, map[string]string{"a": "new", "e": "new", "f": "new", "g": "new"}, got, "wipe after page %d", pages)
			}
		})
	}
}

// Continuing at the present would leave a silent gap, so every further run must fail as well.
func TestLostChangesAreNeverSkipped(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const line = "changes --copy --to f -n 1"
		table := s.kv.Feed("temp", setting.ModelRecords)
		table.Put("a", "", "v")
		s.ok(line)
		table.LoseHistory()
		table.Put("b", "", "v")
		for range 2 {
			require.Contains(t, s.ends(ExitFailed, line), "start again with --copy")
			require.Equal(t, "a", changedKeys(t, s.read("f")))
		}
	})
}

// A process that is killed takes no last checkpoint. Whatever the two files hold at some moment
// must lead to every change exactly once, and the cursor must not stay at the beginning.
func TestChangesResumeFromAnyMoment(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const all = "abcdefghijklmnop"
		type files struct{ output, cursor string }
		s.feedOf(strings.Split(all, "")...)
		s.ctrlCAfter(2 * keepEvery)
		status := make(chan int)
		go func() { status <- s.run("changes --to f") }()
		var moments []files
		for range 4 {
			time.Sleep(keepEvery * 2 / 5)
			synctest.Wait()
			moments = append(moments, files{s.read("f"), s.read("f.cursor")})
		}
		require.Equal(t, ExitOK, <-status)
		require.NotEmpty(t, moments[0].output, "lines do not wait for a checkpoint")
		require.NotEqual(t, moments[0].cursor, moments[3].cursor)

		for i, left := range moments {
			s.write("f", left.output)
			s.write("f.cursor", left.cursor)
			s.ctrlCAfter(2 * keepEvery)
			s.ok("changes --to f")
			require.Equal(t, all, changedKeys(t, s.read("f")), "moment %d", i)
		}
	})
}

// The last lines before --count is reached are written only by the final checkpoint.
func TestLastChangeThatCannotBePrintedFailsTheCommand(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.feedOf("ab")
		s.Printer.Out = new(closedPipe)
		s.ends(ExitFailed, "changes -n 1")
	})
}

func TestCreatingAGroupAgainSaysSo(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("envs set changes.keep 1h")
		require.NotContains(t, s.ok("group create mailer"), "already exists")
		require.Contains(t, s.ok("group create mailer --start copy"), `the group "mailer" already exists`)
		require.NotContains(t, s.ok("group create search"), "already exists")
	})
}
