package duplicate

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"sync"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/cluster"
)

// arion runs the program with words that have no spaces, and gives what it prints.
func arion(t *testing.T, words string) (string, error) {
	cmd := exec.CommandContext(t.Context(), cluster.Binary(t), append([]string{"--yes"}, strings.Fields(words)...)...)
	cmd.Env = append(cmd.Environ(), "ARION_TIMEOUT=1m") // a busy machine must not make servers look silent
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (s *side) shell(words string) {
	s.t.Helper()
	out, err := arion(s.t, "--meta "+s.MetaList()+" "+words)
	require.NoError(s.t, err, out)
}

// TestSwitchUnderLoad: when the switch answers, the other side has every write that was ever acknowledged.
func TestSwitchUnderLoad(t *testing.T) {
	t.Parallel()
	a, b := start(t, 1, 2), start(t, 1, 1)
	a.shell("dup add t --to " + b.MetaList())
	b.Stop(b.MetaNames()[0])
	out, err := arion(t, "--timeout 2s --meta "+a.MetaList()+" dup switch t")
	require.Error(t, err, out)
	a.set("still", "", "writable", 0)
	b.Restart(b.MetaNames()[0])
	b.WaitReady()

	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	var writers sync.WaitGroup
	acknowledged := make([][]string, 4)
	for w := range acknowledged {
		writers.Go(func() {
			for i := 0; ctx.Err() == nil; i++ {
				if k := fmt.Append(nil, w, i); a.table.Set(ctx, k, nil, k) == nil {
					acknowledged[w] = append(acknowledged[w], string(k))
				}
			}
		})
	}
	cluster.Eventually(t, patience, "the first write", func() error {
		_, err := b.table.Get(ctx, []byte("0 0"), nil)
		return err
	})
	a.shell("dup switch t")
	there, err := b.records(ctx)
	require.NoError(t, err)
	stop()
	writers.Wait()
	for _, keys := range acknowledged {
		for _, k := range keys {
			require.Equal(t, k, there[fmt.Sprintf(`%q ""`, k)].value)
		}
	}
	require.ErrorIs(t, a.table.Set(t.Context(), []byte("late"), nil, nil), client.ErrDisabled)
	b.set("new", "", "sent back", 0)
	require.Len(t, equal(t, a, b), len(there)+1)
}

func TestMistakesOfAnOperator(t *testing.T) {
	t.Parallel()
	a := start(t, 1, 1)
	says := func(words, want string) {
		t.Helper()
		out, _ := arion(t, "--meta "+a.MetaList()+" "+words) // the text tells
		require.Contains(t, out, want)
	}
	to := " t --to " + a.MetaList()
	says("dup add"+to, "duplicated to itself")
	says("dup add"+to+" --as one --certs /etc/certs", "not a path")
	says("dup ls misspelt", "TABLE_NOT_FOUND")

	a.shell("dup add" + to + " --as one")
	a.shell("dup add" + to + " --as two")
	require.ErrorContains(t, a.admin.ReplaceEnv(t.Context(), table, setting.DuplicateTo, "", "[]"), "changed concurrently")
	require.ErrorContains(t, a.admin.ReplaceEnv(t.Context(), table, setting.DuplicateTo, "[]", ""), "changed concurrently")
	says("dup rm"+to, "duplicated to several")
	a.shell("dup rm t --as two")
	a.shell("dup pause t --as one")
	says("doctor", "its duplication is paused")
	a.shell("dup rm t")
	says("dup rm t", "has no duplications")
}
