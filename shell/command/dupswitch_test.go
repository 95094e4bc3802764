package command

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/fakekv"
)

// numberThere makes the far cluster tell that its table has this number.
func (s *twoSites) numberThere(number int64) {
	reply, err := toolapi.Of(s.there.Client()).QueryRouting(s.t.Context(), "temp")
	require.NoError(s.t, err)
	reply.TableNumber = &number
	s.far.Script(fakekv.Match{RPC: frame.RPCQueryConfig}, 0, fakekv.Action{Reply: reply})
}

func TestSwitchProvesWhereTheWritesWent(t *testing.T) {
	onTwoSites(t, "progress into another table counts for nothing", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.numberThere(8)
		s.leaderReports(drainedShard(`"into":7`))
		s.ctrlCAfter(8*time.Second + poll/2)
		s.ends(ExitInterrupted, "dup switch temp")
		require.False(t, s.standsBy(s.here))

		s.leaderReports(drainedShard(`"into":8`))
		require.NotContains(t, s.ok("dup switch temp"), "earlier release")
		s.requireSwitched()
	})
	onTwoSites(t, "the name changes hands during the wait", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.numberThere(7)
		s.leaderReports(drainedShard(`"into":7`))
		time.AfterFunc(time.Second+poll/2, func() { s.numberThere(8) })
		require.Contains(t, s.ends(ExitInDoubt, "dup switch temp"), "passed to another table")
		require.True(t, s.standsBy(s.there))
	})
}

func TestSwitchDoesNotUndoARestore(t *testing.T) {
	onTwoSites(t, "unless it is told to", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.set(s.here, setting.RestoredFrom, "file:b id 0 temp")
		s.set(s.there, setting.DuplicateTo, setting.DuplicationsText([]setting.Duplication{{ID: 3, Metas: []string{meta0}, Table: "temp"}}))
		require.Contains(t, s.ends(ExitFailed, "dup switch temp"), "restored from a backup")
		require.False(t, s.standsBy(s.here))
		s.ok("dup switch temp --keep_later_writes")
		s.requireSwitched()
	})
}

func TestADuplicationIsKnownByItsPresentMetaServers(t *testing.T) {
	onTwoSites(t, "which its senders report", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.sendsTo(setting.Duplication{ID: 1, Metas: []string{"gone:1"}, Table: "temp"})
		s.leaderReports(drainedShard(`"metas":"` + s.to + `"`))
		require.Equal(t, s.to, s.cells("to", "dup ls"))
		s.rejects(map[string]string{"dup add temp --to " + s.to: "already"})
		s.ok("dup switch temp --to " + s.to)
		s.requireSwitched()
		s.ok("dup move temp " + s.to)
		require.Equal(t, []setting.Duplication{{ID: 1, Metas: []string{s.to}, Table: "temp"}}, s.destinations(s.here))
	})
}

func TestDeletingSettingsNamesWhatEnds(t *testing.T) {
	onTwoSites(t, "also in a dry run", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.set(s.here, setting.KeepChanges, "60")
		s.set(s.here, setting.ArchiveChanges, "file:nightly")
		s.set(s.here, setting.IndexesName, `[{"name":"by_age","bin":"age","type":"numeric"}]`)
		all := s.ok("envs clear -a --dry-run")
		for _, ends := range []string{"duplication to", "file:nightly", "by_age"} {
			require.Contains(t, all, ends)
		}
		some := s.ok("envs clear -p changes --dry-run")
		require.Contains(t, some, "file:nightly")
		require.NotContains(t, some, "duplication")
		require.Contains(t, s.ok("envs del duplicate.to --dry-run"), "duplication to")
		for _, off := range []string{"changes.keep 0", "changes.archive ''"} {
			require.Contains(t, s.ok("envs set "+off+" --dry-run"), "ends the archive of changes in file:nightly")
		}
		require.Contains(t, s.ok("envs set duplicate.to [] --dry-run"), "ends the duplication")
		require.NotContains(t, s.ok(`envs set changes.keep 5 bins.indexes '[{"name":"by_age","bin":"age","type":"numeric"}]' --dry-run`), "ends")
	})
}

func TestSwitchNamesTheRightThatItLacks(t *testing.T) {
	onTwoSites(t, "instead of waiting", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.refuse(frame.RPCListNodes, "ERR_ACL_DENY")
		require.Contains(t, s.ends(ExitRefused, "dup switch temp"), "requires the list right")
		require.False(t, s.standsBy(s.here))
	})
}
