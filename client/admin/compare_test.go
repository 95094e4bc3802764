package admin

import (
	"hash/maphash"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client"
)

func TestRecordsThatExpireDuringTheComparisonAreLeftOut(t *testing.T) {
	began, seed := time.Unix(1_800_000_000, 0), maphash.MakeSeed()
	rows := []client.Row{{Value: []byte("a")}, {Expires: began.Add(time.Hour)}, {Expires: began.Add(time.Minute)}}
	early, late := &digest{seed: seed, began: began, bySpan: map[int64]sum{}}, &digest{seed: seed, began: began, bySpan: map[int64]sum{}}
	early.add(rows)
	late.add([]client.Row{rows[1], rows[0]})
	want, expiring := early.at(began.Add(2 * time.Minute))
	got, _ := late.at(began.Add(2 * time.Minute))
	require.Equal(t, want, got)
	require.EqualValues(t, 2, got.records)
	require.EqualValues(t, 1, expiring)
}
