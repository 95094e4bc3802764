package ops

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestTroubleCodeOverridesTheText(t *testing.T) {
	c := &Cluster{TroubleCodes: map[string]TroubleCode{"1.0": TroubleElecting, "1.1": TroubleOther}}
	require.Equal(t, TroubleElecting, c.CodeOf(Stuck{Table: 1, Reason: "reworded"}))
	require.Equal(t, TroubleOther, c.CodeOf(Stuck{Table: 1, Shard: 1, Reason: Reopens}))
	for text, want := range map[string]TroubleCode{
		MayServe:    TroubleMayServe,
		Electing:    TroubleElecting,
		Reopens:     TroubleReopens,
		NoNode:      TroubleNoNode,
		NoSpareNode: TroubleNoNode,
		"unknown":   TroubleOther,
	} {
		require.Equal(t, want, c.CodeOf(Stuck{Table: 2, Reason: "from an older server; " + text}))
	}
}
