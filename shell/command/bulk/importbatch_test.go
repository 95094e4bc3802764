package bulk

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/warn"
)

func TestWarningOfRepeatsNamesTheFirstKey(t *testing.T) {
	long := strings.Repeat("x", 60)
	for want, r := range map[string]transfer.Record{
		`the key "ada"`: {HashKey: []byte("ada")},
		`the hash key "ada" with the sort key "a\n"`: {HashKey: []byte("ada"), SortKey: []byte("a\n")},
		`the key "` + long + `"`:                     {HashKey: []byte(long + "cut off")},
		`the key "tom"`:                              {Bins: &client.BinRecord{Key: append([]byte{bins.ParticleString}, "tom"...), Digest: []byte{1}}},
		`the digest 01ff`:                            {Bins: &client.BinRecord{Digest: []byte{1, 255}}},
	} {
		var c repeatCounter
		c.see(r, strings.Clone, 2)
		require.Empty(t, c.warnings())
		c.see(r, strings.Clone, 5)
		c.see(r, strings.Clone, 6)
		want = "line 5: an earlier record also has " + want + ", and is replaced; "
		require.Equal(t, []string{want + "this affects at least 2 records in total"}, warn.Texts(c.warnings()))
		require.Equal(t, []string{want + "this affects at least 2 records in total"}, warn.Texts(c.warnings()))
	}
}
