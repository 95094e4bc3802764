package setting

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/kv/bins"
)

func TestEarlierReleasesRejectACorrectedIndex(t *testing.T) {
	definition := bins.Index{Type: bins.ParticleInteger, Expression: "\x07", Revised: true, Corrected: true}
	want := []Index{{Name: "x", Index: definition}}
	got, err := indexes(IndexesText(want))
	require.NoError(t, err)
	require.Equal(t, want, got)

	var texts []IndexText
	require.NoError(t, json.Unmarshal([]byte(IndexesText(want)), &texts))
	both := texts[0]
	both.Expression = both.CorrectedExpression
	_, err = both.Parse()
	require.ErrorContains(t, err, "cannot be combined")

	texts[0].CorrectedExpression = nil // earlier releases ignore this member
	_, err = texts[0].Parse()
	require.ErrorContains(t, err, "an index needs either a bin")
}
