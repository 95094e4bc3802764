package api_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

// The operator decides by the dry run, so it must name each table that clients would see changed.
func TestDryRunOfAMergeNamesWhatWouldChange(t *testing.T) {
	for want, lost := range map[string]catalog.Command{
		"table 1 a becomes b, 4 partitions, available": &catalog.RenameTable{OldName: "a", NewName: "b"},
		"table 1 a becomes a, 4 partitions, dropped":   &catalog.DropTable{Name: "a"},
		"table 1 a becomes a, 8 partitions, available": &catalog.DoublePartitions{Name: "a", Count: 8},
	} {
		l := newLeader(t, 1)
		l.Create("a", 1)
		l.Create("unchanged", 1)
		before := l.Catalog
		l.Must(lost)
		require.Equal(t, []string{want}, api.TablesBack(before, l.Catalog))
	}
}
