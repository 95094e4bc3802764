package admin

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup/plan"
)

func TestWhichBackupIsRestored(t *testing.T) {
	day := func(n int) time.Time { return time.Date(2026, 12, n, 0, 0, 0, 0, time.UTC) }
	all := []plan.Summary{
		{ID: "first", Ended: day(1), Tables: []plan.TableSummary{{Name: "old"}, {Name: "users"}}},
		{ID: plan.Stamp(day(3)), Trouble: "flipped"},
		{ID: "third", Ended: day(5), Tables: []plan.TableSummary{{Name: "dropped"}, {Name: "users"}}},
		{ID: "last", Ended: day(7), Tables: []plan.TableSummary{{Name: "users"}}},
	}
	for _, tc := range []struct {
		restore
		flag, want, failure string
	}{
		{restore: restore{RestoreOptions: RestoreOptions{All: true}}, want: "last"},
		{restore: restore{RestoreOptions: RestoreOptions{Table: "dropped"}}, want: "third"},
		{restore: restore{RestoreOptions: RestoreOptions{Table: "users"}, untilMS: day(2).UnixMilli()}, want: "first"},
		{restore: restore{RestoreOptions: RestoreOptions{Table: "users"}, untilMS: day(0).UnixMilli()}, failure: "no backup from before 2026-11-30"},
		{restore: restore{RestoreOptions: RestoreOptions{Table: "old"}}, failure: "flipped"},
		{restore: restore{RestoreOptions: RestoreOptions{Table: "old"}}, flag: "first", want: "first"},
		{restore: restore{RestoreOptions: RestoreOptions{Table: "old"}}, flag: "last", failure: `no backup "last" with table "old"`},
	} {
		b, err := tc.choose(all, tc.flag)
		if tc.failure != "" {
			require.ErrorContains(t, err, tc.failure)
			continue
		}
		require.NoError(t, err)
		require.Equal(t, tc.want, b.ID)
	}
}

func TestAnotherBackupIsAdvisedOnlyForDamage(t *testing.T) {
	r := restore{RestoreOptions: RestoreOptions{All: true}}
	_, err := r.choose([]plan.Summary{{ID: "intact"}, {ID: "last", Trouble: "wrong checksum"}}, "")
	require.ErrorContains(t, err, "use --backup")
	_, err = r.choose([]plan.Summary{{ID: "intact"}, {ID: "last", Trouble: "unexpected EOF", Unread: true}}, "")
	require.ErrorContains(t, err, "backup last could not be read: unexpected EOF")
	require.NotContains(t, err.Error(), "--backup")
}
