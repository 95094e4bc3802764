package command

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/test/fakekv"
)

func TestContexts(t *testing.T) {
	scenario(t, "only ctx use is for later shells", func(t *testing.T, s *testShell) {
		s.ok("ctx add a 10.0.0.1:1")
		s.ok("ctx add b 10.0.0.2:1,10.0.0.3:1")
		s.ok("ctx use a")
		s.ok("cc b")
		require.Equal(t, []string{"10.0.0.2:1", "10.0.0.3:1"}, s.Metas)
		require.Equal(t, "a,true b,false", s.cells("context,used", "ctx list"))
		require.Equal(t, "profile b", s.cells("origin", "config show --origin --like ^meta$"))
	})
	scenario(t, "the next command goes to the new cluster", func(t *testing.T, s *testShell) {
		s.ok("ctx add a " + meta0)
		s.ok("ctx use a")
		require.NotEmpty(t, s.ok("ls"))
		s.ok("ctx add a " + fakekv.Start(t, fakekv.Options{Listen: s.net.Listen}).Metas()[0])
		require.Empty(t, s.ok("ls"))
	})
	scenario(t, "a certificate is found from other directories", func(t *testing.T, s *testShell) {
		s.ok("ctx add a 10.0.0.1:1 --client_cert certs/ada")
		require.True(t, filepath.IsAbs(s.cells("cert", "ctx list")))
	})
	scenario(t, "mistakes change nothing", func(t *testing.T, s *testShell) {
		s.rejects(map[string]string{
			"ctx add a m:1 --default_timeout 0": "duration", "ctx add a m:1 --default_output xml": "xml",
			"ctx use a": "ctx list", "cc a": "ctx list", "ctx remove a": "ctx list",
		})
		require.Equal(t, []string{meta0}, s.Metas)
		require.NoFileExists(t, s.Profiles.Path)
	})
}
