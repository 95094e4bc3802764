package command

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/fakekv"
)

func TestReadingAheadKeepsTheOrderOfRecordsAndRejects(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.write("x.csv", "hash_key,value\nk,old\nbroken\nk,new\nl,old\nl,new\nbroken\n")
		slow := s.kv.Script(fakekv.Match{RPC: "PUT"}, 1, fakekv.Action{Delay: 100 * time.Millisecond})
		s.ends(ExitFailed, "import x.csv -b 2 --accept duplicate-key")
		require.Equal(t, 1, slow.Hits())
		require.Equal(t, "k,new l,new", s.cells("hash_key,value", "scan --sort hash_key"))
		require.Regexp(t, `^.*"line":3,.*\n.*"line":7,.*\n$`, s.read("x.csv.rejects"))
	})
}
