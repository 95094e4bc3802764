package api_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/meta/api"
)

func TestNameOfAnOldPlanCanBeUsedAgain(t *testing.T) {
	l := newLeader(t, 0)
	l.SetPlan(plan.Plan{Name: "p", Last: plan.Result{UnixSec: l.Time.Add(-2 * api.OldPlan).Unix()}})
	id := l.Says("backup.create p file:./ every=- keep=-")
	require.Equal(t, id, l.Plan("p").Run)
}
