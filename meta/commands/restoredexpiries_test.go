package commands_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/test/metatest"
)

func TestRestoreRecordsHowToChangeExpiries(t *testing.T) {
	l := newLeader(t, 2)
	l.Stalled = true
	tables := append(metatest.SavedTable("a", 1), metatest.SavedTable("ordered", 2)...)
	tables[1].Envs[setting.ModelName] = "ordered"
	id := l.Save(backup.Manifest{Plan: "p", Tables: tables})
	restore := func(names, option string) string {
		return "backup.restore file:./ " + id + " " + names + " until=- replicas=- " + option
	}
	recorded := func(table string) setting.RestoredExpiries {
		values, err := setting.Parse(l.Catalog.TableNamed(table).Envs)
		require.NoError(t, err)
		return values.Source.Expiries
	}
	beganMS := uint64(l.Time.Truncate(time.Second).UnixMilli())

	created := l.Says(restore("a b", "extend_ttl=60"))
	require.Equal(t, setting.RestoredExpiries{MomentMS: beganMS, ShiftSec: 60}, recorded("b"))
	require.Equal(t, created, l.Says(restore("a b", "extend_ttl=60")), "a retry")
	l.Refuses(restore("a b", "clear_ttl"), "is being created")
	l.Says(restore("a c", "clear_ttl"))
	require.Equal(t, setting.RestoredExpiries{MomentMS: beganMS}, recorded("c"))
	l.Says(restore("ordered d", "clear_ttl"))
	require.Zero(t, recorded("d"), "its records never expire")

	l.Refuses(restore("a e", "extend_ttl=4294967296"), "extend_ttl=N")
	l.SavePegasus("c/17", 4)
	l.Refuses("backup.restore file:./ c/17 a e until=- replicas=- clear_ttl", "Apache Pegasus")
}
