package command

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/fakekv"
)

const transferTen = "transaction if ada n int_greater_or_equal 10 incr ada n -10 incr bob n 10"

func TestTransactionIsAllOrNothing(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set ada n 15")
		require.Equal(t, "ada,5, bob,10,", s.cells("hash_key,value,version", transferTen))
		require.Contains(t, s.ends(ExitNotFound, transferTen+" if bob n exist"), `Condition 1 did not hold, so nothing was written: "ada" "n" must be at least 10`)
		version := s.cells("version", "transaction get bob n")
		require.Contains(t, s.ends(ExitNotFound, "transaction if bob n exist if bob n version 0 del ada n -o json"), `"failed_condition":2`)
		text := s.ok("transaction set a s set 1h set 'del' s 7 if bob n version " + version + " del ada n get ada n expire bob n 60 get del s")
		require.Contains(t, text, "\"ada\" : \"n\" not found\n\"del\" : \"s\" => \"7\"")
		require.Contains(t, s.ok("ttl a s"), "3600")
		require.Contains(t, s.ok("ttl bob n"), "60")
		text = s.ends(ExitFailed, "transaction del bob n incr a s 1")
		require.Contains(t, text, `the value of "a" "s" is not a 64-bit integer`)
		require.NotContains(t, text, "shows the arguments")
		require.Equal(t, 3, s.kv.Len("temp"))
	})
}

func TestTransactionInDoubtCanBeSettled(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.ok("set ada n 100")
		silence := s.kv.Script(fakekv.Match{RPC: "TRANSACT"}, 0, fakekv.Action{Apply: true, Silence: true})
		advice := regexp.MustCompile(`transaction_outcome \S+`).FindString(s.ends(ExitInDoubt, transferTen))
		require.Contains(t, s.ok(advice), "Done")
		s.ends(ExitInDoubt, transferTen+" --id second")
		silence.Remove()
		require.Contains(t, s.ok(transferTen+" --id second"), "done by an earlier request")
		require.Contains(t, s.ends(ExitNotFound, "transaction_outcome third"), `on table "temp" in the last 10 minutes, and now cancelled`)
		require.Contains(t, s.ends(ExitFailed, transferTen+" --id third"), "this id was cancelled")
		require.Equal(t, "80 20", s.cells("value", "transaction get ada n get bob n"))
	})
}

func TestMistakeInATransactionIsExplained(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		const valid = "transaction set a s v "
		var many strings.Builder
		for i := range 100 {
			_, _ = fmt.Fprint(&many, " del ", i, " s")
		}
		s.rejects(map[string]string{
			valid + "put b s v":                 `step 2 begins with the unknown keyword "put"`,
			valid + "if b s":                    "step 2 is not complete",
			valid + "if b s bytes_equal":        "step 2 is not complete",
			valid + "if b s equal v":            `unknown check type "equal"`,
			valid + "if b s version ''":         `invalid version ""`,
			valid + "if b s exist v":            `step 3 begins with the unknown keyword "v"`,
			valid + "incr b s del b s":          `invalid increment "del"`,
			valid + "1x":                        "ttl_in_seconds",
			valid + "del '' s":                  "must not be empty",
			valid + "if b s match_prefix hex:z": "hex",
			valid + "--id ''":                   "--id is empty",
			valid + many.String():               "101 hash keys",
		})
		require.Zero(t, s.kv.Count("TRANSACT"))
		require.Contains(t, s.ends(ExitUsage, valid+"set b s "+strings.Repeat("v", 1<<20+1)), "envs set replica.max_value_size")
		s.refuse("TRANSACT", "ERR_HANDLER_NOT_FOUND")
		require.Contains(t, s.ends(ExitFailed, valid), "does not support transactions across hash keys")
	})
}

func TestStepsOfATransactionAreCompleted(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for typed, want := range map[string]string{
			"i": "if incr", "incr a s -5 i": "if incr", "--id x set a s v 60 d": "del", "if a s not_e": "not_empty not_exist not_exist_or_empty",
			"if a s exist g": "get", "if a s version g": "", "set a i": "", "if a s version 1 if b s v": "version",
		} {
			words := strings.Fields("transaction " + typed)
			require.Equal(t, want, strings.Join(s.Complete(words[:len(words)-1], words[len(words)-1]), " "), typed)
		}
		require.Contains(t, s.ok("help transaction"), "if <hash_key> <sort_key> <check> [operand]")
	})
}

func TestRememberedFailureSaysSo(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		require.NotContains(t, s.ends(ExitNotFound, transferTen+" --id once"), "earlier request")
		s.ok("set ada n 15")
		require.Contains(t, s.ends(ExitNotFound, transferTen+" --id once"),
			"earlier request with the same id; use another --id")
	})
}
