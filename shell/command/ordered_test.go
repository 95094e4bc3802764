package command

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/zeebo/xxh3"

	"github.com/arionkv/arion/idl/arion"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/test/fakekv"
)

// useOrdered makes an ordered table the one in use, with a record for each key.
func (s *testShell) useOrdered(keys ...string) *fakekv.Steps {
	table := s.kv.OrderedSteps("o")
	s.ok("use o")
	for _, k := range keys {
		s.ok("set " + k + " v")
	}
	return table
}

func TestOrderedWrites(t *testing.T) {
	scenario(t, "under conditions", func(t *testing.T, s *testShell) {
		s.useOrdered()
		version := fmt.Sprint(s.object("set /a first --new")["version"])
		for _, line := range []string{"set /a x --new", "set /a x --if_version 0", "del /a --if_version 99"} {
			require.Contains(t, s.ends(ExitNotFound, line+" -o json"), cli.CodeNotMet)
		}
		require.Equal(t, "first", s.ok("get /a -o raw"))
		require.Equal(t, "True", s.ok("exist /a"))
		s.ok("del /a --if_version " + version)
		for _, verb := range []string{"get", "exist", "del"} {
			require.Contains(t, s.ends(ExitNotFound, verb+" /a -o json"), cli.CodeNotFound)
		}
	})
	scenario(t, "into a sequence and indexes", func(t *testing.T, s *testShell) {
		table := s.useOrdered()
		s.ok("set /q hex:00 --next --index state=new --index 'by=a=b,c'")
		step := table.Sent()[0]
		require.Equal(t, kv.ActAppend, step.Act)
		require.Equal(t, []byte{0}, step.Value)
		require.Equal(t, []kv.IndexKey{
			{Index: []byte("state"), Key: key.AppendOrdered(nil, "new")}, {Index: []byte("by"), Key: key.AppendOrdered(nil, "a=b,c")},
		}, step.Indexes)
	})
	scenario(t, "an ephemeral record outlives its command", func(t *testing.T, s *testShell) {
		s.useOrdered()
		s.ok("set /a v --ephemeral 3s --identity me")
		require.Equal(t, "true,me", s.cells("ephemeral,identity", "get /a"))
		require.Equal(t, "me,3s", s.cells("identity,timeout", "session list"))
	})
	scenario(t, "mistakes", func(t *testing.T, s *testShell) {
		table := s.useOrdered()
		s.rejects(map[string]string{
			"set /a v --index state":                   "INDEX=KEY",
			"set /a v --ephemeral 1s":                  "2 seconds",
			"set /a v --new --if_version 3":            "cannot be combined",
			`set "\xff" v`:                             "UTF-8",
			"del /a /b --partition_key p":              "--partition_key",
			"del /a ''":                                "is empty",
			"get /a --nearest around":                  "floor",
			"get /a --nearest floor --partition_key p": "--partition_key",
		})
		require.Empty(t, table.Sent())
	})
}

func TestOrderedReads(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.useOrdered("/j/1", "/j/3", "/j/5", "/j/1/deep", "/k")
		for line, want := range map[string]string{
			"scan": "/k /j/1 /j/3 /j/5 /j/1/deep", "scan /j/ /j//": "/j/1 /j/3 /j/5", "scan /j/3 --limit 2": "/j/3 /j/5",
			"scan --from /j/1 --to /j/3": "/j/1 /j/3", "scan --from /j/1 --below /j/3": "/j/1",
			"get /j/3 --nearest floor": "/j/3", "get /j/4 --nearest floor": "/j/3", "get /j/3 --nearest lower": "/j/1",
			"get /j/3 --nearest ceiling": "/j/3", "get /j/2 --nearest ceiling": "/j/3", "get /j/3 --nearest higher": "/j/5",
		} {
			assert.Equal(t, want, s.cells("key", line), line)
		}
		require.Equal(t, "2", s.ok("count_data /j/1 /j/5"))
		s.rejects(map[string]string{"scan /j/ --to /k": "twice", "scan --to /j//": "--below",
			"scan --to a --below b": "cannot be combined"})
		require.Contains(t, s.ok("del /j/ /j// --dry-run"), "3 records")
		require.Equal(t, "5", s.ok("count_data"))
		s.ok("del /j/ /j//")
		require.Equal(t, "/k\n/j/1/deep", s.ok("scan --no_value"))

		s.refuse(frame.RPCArionRange, "ERR_ACL_DENY")
		for _, line := range []string{"get /k", "exist /k", "scan", "count_data", "session list", "session end x --yes"} {
			s.ends(ExitRefused, line)
		}
	})
}

// docs/reference/shell.md: raw output is tab-separated, and only get prints the value alone.
func TestRawOrderedScanSeparatesItsRecords(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.useOrdered("/a", "/b")
		require.Regexp(t, "^/a\tv\t.*\n/b\tv\t.*$", s.ok("scan -o raw"))
		require.Equal(t, "v\nv", s.ok("scan -o raw --columns value"))
		s.ok("get /a -o raw")
		require.Equal(t, "v", s.out.String())
	})
}

func TestOrderedScanWithoutValuesInEveryFormat(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.useOrdered()
		s.ok("set /key secret")
		for _, format := range render.Formats {
			line := "scan -o " + string(format)
			require.Contains(t, s.ok(line), "secret")
			require.Contains(t, s.ok(line+" --no_value"), "/key")
			require.NotContains(t, s.out.String(), "secret")
		}
	})
}

func TestPartitionKeyPlacesAnOrderedRecord(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		partitions := s.kv.OrderedPartitions("o", 4)
		s.ok("use o")
		keys := strings.Fields("/a /b /c /d /e /f")
		for _, k := range keys {
			s.ok("set " + k + " v --partition_key p")
		}
		require.Len(t, partitions[uint32(xxh3.HashString("p"))>>30].Sent(), len(keys))
		require.Equal(t, keys, strings.Fields(s.ok("scan -i")))
		for _, k := range keys {
			for _, verb := range []string{"get ", "exist ", "del "} {
				s.ok(verb + k + " --partition_key p")
			}
		}
		require.Equal(t, "0", s.ok("count_data"))
	})
}

// With --index the bounds are keys of the index, and not those of the records.
func TestScanOfAnIndexTakesItsBoundsThere(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.useOrdered()
		requests := capture(s, frame.RPCArionRange, arion.NewRangeRequest, arion.NewRangeResponse())
		s.ok("scan --index state new old")
		request := <-requests
		require.Equal(t, key.AppendIndex(nil, 0, "state", key.AppendOrdered(nil, "new")), request.Lower)
		require.Equal(t, key.AppendIndex(nil, 0, "state", key.AppendOrdered(nil, "old")), request.Upper)
	})
}

// Keys of an ordered table are text, in which a colon means nothing. Values are bytes.
func TestFormsApplyOnlyToOrderedValues(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.useOrdered()
		s.ok("set hex:61 hex:61")
		s.ends(ExitUsage, "set hex:61 hex:z")
		s.ends(ExitNotFound, "get a")
		require.Equal(t, `hex:61 => "a"`, s.ok("get a --nearest higher"))
	})
}

// Servers recognize the retries of one command, but would apply a second command again. A script
// must therefore not be told that an unanswered write has failed.
func TestUnansweredOrderedWriteIsInDoubt(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.useOrdered()
		s.kv.Script(fakekv.Match{RPC: frame.RPCArionUpdate}, 0, fakekv.Action{Silence: true})
		for _, line := range []string{"set /q v --next", "set /a v --new", "del /a --if_version 1"} {
			s.ends(ExitInDoubt, line+" --timeout 200ms")
		}
	})
}
