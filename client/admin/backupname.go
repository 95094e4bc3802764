package admin

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/internal/timeouts"
)

// unnamedPlan matches the names that PlanName gives to backups without a name.
var unnamedPlan = regexp.MustCompile(`^` + DefaultPlan + `(-[0-9]+)?$`)

// PlanName returns the name of the plan that StartBackup would register. If o.Plan is empty, that is DefaultPlan,
// unless a different recurring plan has this name: a plan is replaced only by a request that names it. The backup then
// gets the name once-2, once-3 or the like. PlanName fails if it is unclear whether o is to change a plan or add one.
func (a *Admin) PlanName(ctx context.Context, o BackupOptions) (string, error) {
	if o.Plan != "" {
		return o.Plan, nil
	}
	plans, err := a.BackupPlans(ctx)
	if err != nil && !errors.Is(err, client.ErrNotSupported) { // a server that lacks the command has no plans
		return "", timeouts.Expose(fmt.Errorf("choose a name for the backup's plan: %w", err))
	}
	return freePlanName(plans, o)
}

func freePlanName(plans []BackupPlan, o BackupOptions) (string, error) {
	recurring := map[string]bool{}
	for _, p := range plans {
		if p.Every == 0 || !unnamedPlan.MatchString(p.Name) {
			continue
		}
		recurring[p.Name] = true
		sameTables := slices.Equal(slices.Sorted(slices.Values(p.Tables)), slices.Sorted(slices.Values(o.Tables)))
		if o.Every == 0 || p.To != o.To || !sameTables {
			continue
		}
		if p.Every == int64(o.Every.Seconds()) && p.Keep == o.Keep { // the same request again
			return p.Name, nil
		}
		return "", misuse(fmt.Sprintf("plan %q already backs up these tables to %s on a schedule; to change it, give "+
			"--name %[1]s, and to add a second plan, give another name", p.Name, p.To), "")
	}
	name := DefaultPlan
	for n := 2; recurring[name]; n++ {
		name = fmt.Sprintf("%s-%d", DefaultPlan, n)
	}
	return name, nil
}
