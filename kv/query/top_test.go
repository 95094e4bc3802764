package query

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv"
)

func TestTopListHasARecordOnce(t *testing.T) {
	list := topList{maxRows: 2, maxBytes: maxPageBytes}
	for _, rank := range []byte("acaab") {
		list.add(kv.Row{Key: []byte{rank}})
	}
	list.trim()
	require.Equal(t, []kv.Row{{Key: []byte("a")}, {Key: []byte("b")}}, list.rows)
	require.True(t, list.dropped)
}
