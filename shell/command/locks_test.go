package command

import (
	"fmt"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
)

func TestLock(t *testing.T) {
	scenario(t, "is held beyond the time of a command, and released", func(t *testing.T, s *testShell) {
		s.useOrdered()
		begin := time.Now()
		s.ok("lock /l --hold 20s")
		require.Equal(t, 20*time.Second, time.Since(begin))
		s.ends(ExitNotFound, "get /l")
	})
	scenario(t, "is released at an interrupt", func(t *testing.T, s *testShell) {
		s.useOrdered()
		s.ctrlCAfter(time.Second)
		require.Contains(t, s.ok("lock /l"), "released")
		s.ends(ExitNotFound, "get /l")
	})
	scenario(t, "waits for its holder", func(t *testing.T, s *testShell) {
		table := s.useOrdered()
		s.ok("set /l other --ephemeral 1m")
		s.ctrlCAfter(time.Second)
		require.NotContains(t, s.ends(ExitInterrupted, "lock /l"), "locked")
		time.AfterFunc(time.Second, func() { table.EndSession(1) })
		require.Contains(t, s.ok("lock /l --hold 1s"), "locked")
	})
	scenario(t, "fails when it is lost", func(t *testing.T, s *testShell) {
		table := s.useOrdered()
		time.AfterFunc(time.Second, func() { table.EndSession(1) })
		require.Contains(t, s.ends(ExitFailed, "lock /l --hold 1m"), "the lock was lost")
	})
}

func TestSessionEndSparesOthers(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.useOrdered("/lasting")
		for i, identity := range []string{"host", "host2", "host"} {
			s.ok(fmt.Sprintf("set /%d v --ephemeral 1m --identity %s", i, identity))
		}
		s.ends(ExitRefused, "session end host")
		require.EqualValues(t, 2, s.object("session end host --yes")["ended"])
		require.Equal(t, "/1 /lasting", s.cells("key", "scan"))
		s.ends(ExitNotFound, "session end host --yes")
	})
}

func TestSessionVerbsNeedAnOrderedTable(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		for _, line := range []string{"lock /l", "session list", "session end x --yes", "copy_oxia 127.0.0.1:1"} {
			require.Contains(t, s.ends(ExitFailed, line), "--model ordered")
			s.ends(ExitNotFound, line+" --table missing")
		}
	})
}

func TestValueOfALockMayHaveAForm(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		table := s.useOrdered()
		s.ok("lock /l hex:00ff --hold 1s")
		require.Equal(t, []byte{0, 0xff}, table.Sent()[1].Value) // the first step opens the session
		s.ends(ExitUsage, "lock /l hex:z --hold 1s")
	})
}

func TestLockWorksIfTheModelCannotBeLookedUp(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.kv.OrderedSteps("o")
		s.refuse(frame.RPCListApps, "ERR_ACL_DENY")
		s.ok("lock /l --hold 1s --table o")
	})
}

func TestLockThatCannotBeReleasedSaysSo(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.useOrdered()
		time.AfterFunc(time.Second, func() { s.refuse(frame.RPCArionUpdate, "ERR_ACL_DENY") })
		require.NotContains(t, s.ends(ExitRefused, "lock /l --hold 3s --identity me"), "released")
		s.ends(ExitRefused, "session end me --yes")
		require.Equal(t, "me", s.cells("identity", "get /l"))
	})
}

// The session decides how long the lock of a dead shell stays, and names its holder to operators.
// The version is the fencing token, so it must be that of the lock's record.
func TestSessionAndVersionOfALock(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		table := s.useOrdered()
		s.ends(ExitUsage, "lock /l --session_timeout 6m")
		result := s.object("lock /l --hold 1s --session_timeout 3s")
		opening := table.Sent()[0]
		require.EqualValues(t, 3000, opening.Timeout)
		require.Regexp(t, fmt.Sprintf("^shell-.*-%d$", os.Getpid()), string(opening.Identity))
		require.EqualValues(t, 2, result["version"], "the record is the second write")
	})
}
