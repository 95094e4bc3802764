package api

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/arion"
)

func TestDemand(t *testing.T) {
	var d demand
	now := time.Now()
	reports := []*arion.ReplicaReport{
		{TableID: 2, State: arion.ReplicaState_OPENING}, {TableID: 1, State: arion.ReplicaState_SERVING},
		{TableID: 2, State: arion.ReplicaState_OPENING}, {TableID: 3, State: arion.ReplicaState_OPENING},
	}
	require.Empty(t, d.among(reports, now))
	d.note(1, now)
	d.note(2, now)
	require.Equal(t, []int32{2}, d.among(reports, now))
	require.Empty(t, d.among(reports, now.Add(2*demandTTL)))
	require.Empty(t, d.asked)
}
