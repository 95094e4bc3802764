package ops

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
)

func TestDoctorShowsTheProtectionOfEachTable(t *testing.T) {
	minute, longer := plan.Age(time.Minute), plan.Age(time.Minute+time.Millisecond)
	for _, tc := range []struct {
		copy plan.Copy
		want []string
	}{
		{plan.Copy{Kind: plan.ByArchive, AgeSeconds: minute}, nil},
		{plan.Copy{Kind: plan.ByArchive, AgeSeconds: longer}, []string{"archive-lagging"}},
		{plan.Copy{Kind: plan.ByArchive, AgeSeconds: longer, AtMost: true}, nil},
		{plan.Copy{Kind: plan.ByArchive, Unknown: "timeout"}, []string{"protection-unknown"}},
		{plan.Copy{Kind: plan.ByBackup, AgeSeconds: longer}, nil},
		{plan.Copy{Kind: plan.ByDuplication, AgeSeconds: minute}, nil},
		{plan.Copy{Kind: plan.ByDuplication, AgeSeconds: longer, Lacks: "filter"}, []string{"duplication-lagging"}},
		{plan.Copy{Kind: plan.ByDuplication, Unknown: "no leader"}, []string{"protection-unknown"}},
	} {
		d := &doctor{now: &Cluster{
			Tables: []Table{{ID: 1, Name: "users"}, {ID: 2, Name: "orders"}},
			Coverage: &plan.Coverage{
				Protection: []plan.Protection{plan.Assess(1, nil, ""), plan.Assess(2, []plan.Copy{tc.copy}, "")},
			},
		}}
		d.protection()
		var codes []string
		for _, f := range d.found {
			require.Equal(t, "table orders", f.Subject)
			codes = append(codes, f.Code)
		}
		require.Equal(t, tc.want, codes, "%+v", tc.copy)
	}
}
