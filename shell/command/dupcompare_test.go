package command

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/setting"
)

func TestSwitchComparesBeforeItOpensAWayBack(t *testing.T) {
	put := func(s *twoSites, key, value string) { s.far.Put("temp", []byte(key), []byte("s"), []byte(value)) }
	for shows, diverge := range map[string]func(*twoSites){
		"1 records in this cluster and 0 in the other": func(*twoSites) {},
		"1 records in this cluster and 2 in the other": func(s *twoSites) { put(s, "k0", "v"); put(s, "old", "v") },
		"expiry times differ":                          func(s *twoSites) { put(s, "k0", "other") },
	} {
		onTwoSites(t, shows, func(t *testing.T, s *twoSites) {
			s.readyToSwitch()
			s.fill("k", 1, "v")
			diverge(s)
			here, there := s.temp(s.here).Envs, s.temp(s.there).Envs
			require.Contains(t, s.ends(ExitFailed, "dup switch temp"), shows)
			require.Equal(t, here, s.temp(s.here).Envs)
			require.Equal(t, there, s.temp(s.there).Envs)

			s.ok("dup switch temp --keep_later_writes")
			s.requireSwitched()
		})
	}
	onTwoSites(t, "equal tables switch", func(_ *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.fill("k", 1, "v")
		put(s, "k0", "v")
		s.ok("dup switch temp")
		s.requireSwitched()
	})
	onTwoSites(t, "an earlier denial stays", func(t *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.set(s.here, setting.DenyClients, denyWrites)
		put(s, "new", "v")
		require.Contains(t, s.ends(ExitFailed, "dup switch temp"), "still denies writes")
		require.True(t, s.standsBy(s.here))
	})
	onTwoSites(t, "tables that send to each other are not compared", func(_ *testing.T, s *twoSites) {
		s.readyToSwitch()
		s.set(s.there, setting.DuplicateTo, setting.DuplicationsText([]setting.Duplication{{ID: 3, Metas: []string{meta0}, Table: "temp"}}))
		put(s, "under way", "v")
		s.ok("dup switch temp")
		s.requireSwitched()
	})
}
