package api_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/meta/api"
	"github.com/arionkv/arion/meta/catalog"
)

func TestNameOfAnOldPlanCanBeUsedAgain(t *testing.T) {
	l := newLeader(t, 0)
	l.SetPlan(plan.Plan{Name: "p", Last: plan.Result{UnixSec: l.Time.Add(-2 * api.OldPlan).Unix()}})
	id := l.Says("backup.create p file:./ every=- keep=-")
	require.Equal(t, id, l.Plan("p").Run)
}

func TestFinishedPlansMakeRoomForANewOne(t *testing.T) {
	l := newLeader(t, 0)
	for i := range catalog.MaxPlans - 2 {
		l.SetPlan(plan.Plan{Name: fmt.Sprint("repeating", i), Every: 3600})
	}
	l.SetPlan(plan.Plan{Name: "older", Last: plan.Result{UnixSec: l.Time.Unix() - 2}})
	l.SetPlan(plan.Plan{Name: "newer", Last: plan.Result{UnixSec: l.Time.Unix() - 1}})
	create := func(name string) error {
		_, err := l.CreateBackup(t.Context(), l.Catalog, plan.Plan{Name: name, To: "file:./"})
		return err
	}
	require.NoError(t, create("first"))
	require.NotContains(t, l.Catalog.Plans(), "older")
	require.Contains(t, l.Catalog.Plans(), "newer")
	require.NoError(t, create("second"))
	require.ErrorContains(t, create("third"), "backup cancel", "running and repeating plans must stay")
}
