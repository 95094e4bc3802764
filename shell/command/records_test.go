package command

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/test/fakekv"
)

// A word that cannot be decoded must never be sent as an empty key, value or filter.
func TestUndecodableWordsSendNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, line := range []string{
			"set _ _ _ _", "get _ _", "del _ _", "incr _ _ _", "expire _ _ _", "compare_exchange _ _ _ _ _", "hash _ _", "key encode _ _",
			"multi_set _ _ _", "multi_get _ _", "multi_del _ _", "batch_get _ _", "batch_set _ _ _ --ttl _", "batch_del _ _",
			"multi_get_range _ _ _", "multi_del_range _ _ _ -a _ -b _ -s prefix -y _", "hash_scan _ _ _ -v exact -z _ -t _",
			"check_and_set _ -t exist -c _ -o _ -s _ -v _ -l _", "check_and_mutate _ -t exist -c _ set _ _ del _",
			"scan _ --from _ --to _ --prefix _ --value_equals _", "scan --hash_suffix _ --value_contains _",
			"full_scan -h prefix -x _ -v exact -z _", "clear_data -f -h prefix -x _ -s prefix -y _ -v exact -z _",
			"export x -h prefix -x _", "copy_data -a other -v exact -z _", "count_data -s prefix -y _ -t _",
		} {
			for i := range strings.Count(line, " _") {
				spoiled := strings.Replace(strings.Replace(line, " _", " 1", i), " _", " hex:z", 1)
				s.rejects(map[string]string{strings.ReplaceAll(spoiled, " _", " 1"): "hex:z"})
			}
		}
		require.Zero(t, s.kv.Len("temp"))
	})
}

func TestTTLOfWrites(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, line := range []string{
			"set k s v 2m", "batch_set k s v --ttl 2m", "expire k s 2m", "compare_exchange k s v v 2m", "check_and_set k -c s -t exist -s s -v v -l 2m",
		} {
			s.ok("set k s v")
			s.ok(line)
			require.Equal(t, "120", s.ok("ttl k s"), line)
		}
		s.kv.Advance(2 * time.Minute)
		for _, verb := range []string{"get", "ttl", "persist"} {
			require.Equal(t, "Not found", s.ends(ExitNotFound, verb+" k s"))
		}
	})
}

func TestValueThatIsTooLarge(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("envs set replica.max_value_size 2KB")
		s.refuse("PUT", "ERR_INVALID_DATA")
		require.Contains(t, s.ends(ExitUsage, "set k s v"), "size limit is 2048 bytes")
		s.refuse(frame.RPCListApps, "ERR_ACL_DENY")
		require.Contains(t, s.ends(ExitUsage, "set k s v"), "split the value")
	})
}

// docs/reference/shell.md: scripts tell by the status whether a command may be repeated.
func TestStatusOfEveryRecordVerbUnderFaults(t *testing.T) {
	reads := []string{
		"get k s", "get k s --detailed", "exist k s", "ttl k s", "multi_get k", "multi_get k s", "multi_get_range k a z",
		"multi_get_sortkeys k", "count k", "batch_get k s", "scan k", "scan --count", "count_data",
	}
	writes := []string{
		"set k s v", "set k s v --if_version 1", "del k s", "incr k s", "multi_set k s v", "multi_del k s", "batch_set k s v", "batch_del k s",
		"compare_exchange k s a b", "check_and_set k -c s -t exist -s s -v v", "check_and_mutate k -c s -t exist del s",
	}
	for name, tc := range map[string]struct {
		fault       fakekv.Action
		read, write int
	}{
		"denied": {fakekv.Action{Error: "ERR_ACL_DENY"}, ExitRefused, ExitRefused},
		"full":   {fakekv.Action{Error: "ERR_DISK_INSUFFICIENT"}, ExitBusy, ExitBusy},
		"silent": {fakekv.Action{Silence: true}, ExitUnreachable, ExitInDoubt},
	} {
		scenario(t, name, func(t *testing.T, s *testShell) {
			s.Timeout = 200 * time.Millisecond
			s.kv.Script(fakekv.Match{Table: "temp"}, 0, tc.fault)
			for _, line := range slices.Concat(reads, writes) {
				want := tc.read
				if slices.Contains(writes, line) {
					want = tc.write
				}
				assert.Equal(t, want, s.run(line), "%s: %s", line, &s.errs)
				assert.Empty(t, s.out.String(), line)
				s.Close() // so that a connection that was found silent does not affect the next one
			}
		})
	}
}

func TestIncrementAtTheBoundsOf64Bits(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		require.Equal(t, "9223372036854775807", s.ok("incr k s 9223372036854775807"))
		require.Contains(t, s.ends(ExitFailed, "incr k s"), "64-bit integer")
		s.rejects(map[string]string{"incr k s 9223372036854775808": "64-bit", "incr k s 1.0": "integer"})
		require.Equal(t, "-1", s.ok("incr k s -9223372036854775808"))
	})
}

// Ctrl-C does not take back a request that has been sent, and the user has to know.
func TestInterruptedWriteMayHaveHappened(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.Script(fakekv.Match{Table: "temp"}, 0, fakekv.Action{Apply: true, Silence: true})
		s.ctrlCAfter(100 * time.Millisecond)
		require.Contains(t, s.ends(ExitInterrupted, "incr k s"), "may have been executed")
		s.ctrlCAfter(100 * time.Millisecond)
		require.NotContains(t, s.ends(ExitInterrupted, "get k s"), "may have been executed")
	})
}

// A value may come through a pipe from a program that takes longer than the command's timeout.
func TestTimeOnStandardInputDoesNotCount(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, line := range []string{"set k s -", "multi_set k s -", "batch_set k s -", "check_and_set k -c s -t exist -s s -v -"} {
			in, producer := io.Pipe()
			s.Stdin = in
			time.AfterFunc(100*time.Millisecond, func() {
				fmt.Fprint(producer, line)
				producer.Close()
			})
			s.ok(line + " --timeout 50ms")
			require.Equal(t, line, s.ok("get k s -o raw"))
		}
	})
}

// An empty value is a value. Every verb that reports on a record tells it from a missing one.
func TestEmptyValueIsNotAMissingRecord(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set k empty ''")
		for _, tc := range []struct{ line, empty, missing string }{
			{"get k %s", `"value":{"utf8":""}`, `"code":"NOT_FOUND"`},
			{"exist k %s", `"exist":true`, `"exist":false`},
			{"ttl k %s", `"ttl_seconds":null`, `"code":"NOT_FOUND"`},
			{"batch_get k %s", `"not_found":0`, `"not_found":1`},
			{"compare_exchange k %s a b", `"exist":true,"actual":{"utf8":""}`, `"exist":false`},
			{"check_and_set k -c %s -t not_empty -s s -v v -r", `"check_value":{"utf8":""}`, `"check_value":null`},
			{"check_and_mutate k -c %s -t not_exist_or_empty -r del s", `"check_value_exist":true`, `"check_value_exist":false`},
		} {
			for sortKey, want := range map[string]string{"empty": tc.empty, "missing": tc.missing} {
				s.run(fmt.Sprintf(tc.line, sortKey) + " --output json")
				assert.Contains(t, s.out.String(), want)
			}
		}
	})
}
