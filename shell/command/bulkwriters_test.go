package command

import (
	"bytes"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/test/fakekv"
	"github.com/arionkv/arion/test/skip"
)

func TestClearSparesRecordsThatNoLongerMatch(t *testing.T) {
	for _, filter := range []string{
		`--where 's = "junk"'`, `--value_equals '{"s":"junk"}'`, "--value_contains junk", `--value_prefix '{"s":"j'`,
		`--value_suffix 'k"}'`, `--where 'exists(s)' -v anywhere -z junk`,
	} {
		scenario(t, filter, func(t *testing.T, s *testShell) {
			s.fill("k", 40, `{"s":"junk"}`)
			// On the simulated clock, all four pages have been read by then, and one has been deleted.
			time.AfterFunc(time.Second, func() { s.fill("k", 40, `{"s":"good"}`) })
			result := s.object("clear_data -f --rate 1 " + filter)
			require.Equal(t, 40, s.kv.Len("temp"))
			require.Positive(t, result["skipped"])
			require.EqualValues(t, 40, result["deleted"].(float64)+result["skipped"].(float64))
		})
	}
}

// numberTemp makes the fake meta servers tell the number of the table temp, as real ones do.
func (s *testShell) numberTemp(conn *client.Client, number int64) *fakekv.Rule {
	routing, err := toolapi.Of(conn).QueryRouting(s.t.Context(), "temp")
	require.NoError(s.t, err)
	routing.TableNumber = &number
	answer := func(_ *fakekv.Node, args []byte) frame.Message {
		if bytes.Contains(args, []byte("temp")) {
			return routing
		}
		return nil
	}
	return s.kv.Script(fakekv.Match{RPC: frame.RPCQueryConfig}, 0, fakekv.Action{Answer: answer})
}

func TestBulkCommandsStayWithTheirTables(t *testing.T) {
	skip.IfShort(t)
	for _, line := range []string{
		"clear_data -f --hash_prefix k -l 1", "clear_data -f --value_equals v -l 1", "count_data -l 1",
		"export x --overwrite -l 1", "copy_data -a other -l 1", "copy_data -a temp --table other -l 1", "import x -b 1",
	} {
		for _, when := range []string{"running", "interrupted"} {
			scenario(t, line+" "+when, func(t *testing.T, s *testShell) {
				conn, err := s.Connect(t.Context())
				require.NoError(t, err)
				first := s.numberTemp(conn, 1)
				s.fill("k", 40, "v")
				s.ok("copy_data -a other")
				s.ok("export x")
				earlier := s.read("x")
				replace := func() {
					s.kv.DropTable("temp")
					s.kv.CreateTable("temp", 4)
					first.Remove()
					s.numberTemp(conn, 2)
					s.fill("k", 20, "v")
				}
				flags := " --rate 1"
				if when == "running" {
					time.AfterFunc(1500*time.Millisecond, replace)
				} else {
					flags = s.interrupt(line)
					replace()
				}
				require.Contains(t, s.ends(ExitNotFound, line+flags), "passed to another table")
				require.Equal(t, 20, s.kv.Len("temp"))
				require.Equal(t, earlier, s.read("x"))
			})
		}
	}
}
