package aerospike

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/route"
	"github.com/arionkv/arion/test/gatetest"
)

func TestLifeOfAnIndex(t *testing.T) {
	s, c := alone(t)
	require.Equal(t, "ok", c.ask(createN))
	require.Equal(t, "ok", c.ask("sindex-create:ns=t;set=s;indexname=by_n;indexdata=n,INTEGER"), "the same, by an older client")
	require.Regexp(t, "^ERROR:200:", c.ask(withArgument(createN, "bin=m")))
	for _, list := range []string{"sindex", "sindex/t", "sindex-list", "sindex-list:ns=t"} {
		require.Regexp(t, "^ns=t:indexname=by_n:set=s:bin=n:type=numeric:[^;]*state=(RW|WO)$", c.ask(list))
	}
	require.Regexp(t, "^ERROR:20:", c.ask("sindex-list:ns=other"))

	const exists, drop = "sindex-exists:ns=t;indexname=by_n", "sindex-delete:ns=t;indexname=by_n"
	require.Regexp(t, "^ERROR:81:", s.dial("bob").ask(drop))
	require.Equal(t, "true", s.dial("bob").ask(exists))
	require.Regexp(t, "^ERROR:20:", s.dial("eve").ask(exists), "as for a namespace that does not exist")
	require.Equal(t, "ok", c.ask(drop))
	require.Equal(t, "ok", c.ask(drop))
	require.Regexp(t, "^ERROR:201:", c.ask("sindex-stat:ns=t;indexname=by_n"))
}

func TestRefusedIndexes(t *testing.T) {
	t.Parallel()
	s := serve(t, gatetest.Options{Follows: true}) // which builds none
	c := s.dial("root")
	for _, mistake := range []string{
		"indexname=", "bin=", "type=float", "indextype=tree", "context=%", "exp=%",
		"set=", "sets=s", "indexdata=n,numeric", "context=", "set=" + strings.Repeat("s", 64), "indexname=" + strings.Repeat("i", 64),
	} {
		require.Regexp(t, "^ERROR:4:", c.ask(withArgument(createN, mistake)), mistake)
	}
	var most []setting.Index
	for i := range kv.MaxIndexes {
		x, err := setting.IndexText{Name: fmt.Sprint("x", i), Bin: fmt.Sprint("b", i), Type: "string"}.Parse()
		require.NoError(t, err)
		most = append(most, x)
	}
	s.Set(setting.IndexesName, setting.IndexesText(most))
	require.Regexp(t, "^ERROR:206:", c.ask(createN))
	s.metasDown.Store(true)
	require.Regexp(t, "^ERROR:9:.*meta1.*meta2", c.ask(createN))
}

func TestNodeThatLagsBehindTheCatalogDoesNotDenyANewIndex(t *testing.T) {
	s, c := alone(t)
	table := &route.Description{ID: gatetest.Table}
	table.Settings.Indexes = []setting.Index{{Name: "new"}}
	s.catalog.Fetch = func() ([]*route.Description, error) { return []*route.Description{table}, nil }
	s.Await("an answer from the catalog", func() bool {
		return c.ask("sindex-stat:namespace=t;indexname=new") == "load_pct=0;stat_gc_recs=0"
	})
	require.Regexp(t, "^ERROR:201:", c.ask("sindex-stat:namespace=t;indexname=other"))
}

func TestSetPrefersItsOwnIndex(t *testing.T) {
	of := func(set string) bins.Index { return bins.Index{Set: set, Bin: "n", Type: bins.ParticleInteger} }
	all := []setting.Index{{Name: "whole", Index: of("")}, {Name: "own", Index: of("s")}}
	require.Equal(t, "own", chooseIndex(all, "", of("s")).Name)
	require.Equal(t, "whole", chooseIndex(all, "", of("other")).Name)
	require.Equal(t, "whole", chooseIndex(all, "whole", of("s")).Name)
	require.Nil(t, chooseIndex(all[1:], "", of("")), "it lacks the other sets")
	require.Nil(t, chooseIndex(all, "own", bins.Index{Type: bins.ParticleString}))
}
