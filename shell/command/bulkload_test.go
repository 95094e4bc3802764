package command

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/client/admin"
	wire "github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/code"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/ops"
)

// bulkLoadsWith lists a finished load of table other, and one of temp.
func bulkLoadsWith(state setting.LoadState, trouble string) string {
	text, _ := json.Marshal([]ops.TableLoad{
		{Table: "other", Load: setting.BulkLoad{URL: "file:a", State: setting.LoadSucceeded}, Percent: 100},
		{Table: "temp", Load: setting.BulkLoad{URL: "s3://b", Dir: "c", State: state}, Percent: ops.Unknown, Trouble: trouble},
	})
	return string(text)
}

func TestBulkLoadStart(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("bulk_load.start", "OK")
		s.ends(ExitNotFound, "bulk_load start missing file:loads")
		s.rejects(map[string]string{"bulk_load start other file:loads --data_version 2": "0 or 1"})
		s.ok("bulk_load start other file:loads")
		s.ok("bulk_load start other s3://old --data_version 0")
		require.Equal(t, []string{
			"other " + setting.BulkLoad{URL: "file:loads", DataVersion: 1}.String(),
			"other " + setting.BulkLoad{URL: "s3://old"}.String(),
		}, s.asked("bulk_load.start"))
	})
}

func TestLoadsAndSwapsWaitForIndexes(t *testing.T) {
	for line, waits := range map[string]bool{
		"bulk_load start temp s3://b --wait": true, "job wait bulk_load:temp": true, "table swap other temp": true,
		"table swap other temp --no_wait": false, "table swap other temp --dry-run": false,
	} {
		scenario(t, line, func(t *testing.T, s *testShell) {
			s.orders()
			s.says("bulk_load.start", "OK")
			s.says("bulk_load.list", bulkLoadsWith(setting.LoadSucceeded, ""))
			s.says("table.swap-plan", `{"names":["other","temp"],"token":"1"}`)
			s.says("table.swap", `{"names":["other","temp"],"token":"1"}`)
			ready := s.buildsFor(10 * time.Second)
			out := s.ok(line)
			require.Equal(t, !waits, time.Now().Before(ready))
			require.Equal(t, !waits, strings.Contains(out, "temp/by_status will fail until it is ready"), out)
		})
	}
}

func TestWaitingForABulkLoad(t *testing.T) {
	for want, tc := range map[string]struct {
		last string
		exit int
	}{
		"is loaded":            {bulkLoadsWith(setting.LoadSucceeded, ""), ExitOK},
		"failed: bad checksum": {bulkLoadsWith(setting.LoadFailed, "bad checksum"), ExitFailed},
		"load cancelled;":      {bulkLoadsWith(setting.LoadCancelled, ""), ExitFailed},
		"has no bulk load":     {"[]", ExitNotFound},
		"interrupted":          {bulkLoadsWith(setting.LoadIngesting, ""), ExitInterrupted},
	} {
		scenario(t, want, func(t *testing.T, s *testShell) {
			s.Timeout = poll // the load takes longer than a command may
			staging := bulkLoadsWith(setting.LoadStaging, "")
			s.says("bulk_load.start", "OK")
			s.says("bulk_load.list", staging, staging, tc.last)
			s.ctrlCAfter(5*poll + poll/2)
			require.Contains(t, s.ends(tc.exit, "bulk_load start temp s3://b --wait"), want)
		})
	}
	scenario(t, "the success of the former load does not count", func(t *testing.T, s *testShell) {
		s.says("bulk_load.start", "error: no such folder")
		s.says("bulk_load.list", bulkLoadsWith(setting.LoadSucceeded, ""))
		require.Contains(t, s.ends(ExitFailed, "bulk_load start temp s3://b --wait"), "no such folder")
	})
}

func TestBulkLoadStatus(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("bulk_load.list", bulkLoadsWith(setting.LoadStaging, "full"))
		require.Equal(t, "file:a,succeeded,100, s3://b/c,staging,,full", s.cells("from,state,percent,trouble", "bulk_load status"))
		require.Equal(t, "other", s.cells("table", "bulk_load status other"))
	})
}

// Only --forced may leave half a load in a table. Neither --yes nor the word restart of Pegasus does.
func TestOrdersForABulkLoad(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		requests := capture(s, frame.RPCControlBulkLoad, wire.NewControlBulkLoadRequest, &wire.ControlBulkLoadResponse{Err: codeOK})
		for line, order := range map[string]admin.LoadOrder{
			"bulk_load pause other":           admin.LoadPause,
			"bulk_load resume other":          admin.LoadResume,
			"restart_bulk_load other":         admin.LoadResume,
			"bulk_load cancel other --yes":    admin.LoadCancel,
			"bulk_load cancel other --forced": admin.LoadForceCancel,
		} {
			s.ok(line)
			assert.Equal(t, &wire.ControlBulkLoadRequest{AppName: "other", Type: order}, <-requests, line)
		}
		capture(s, frame.RPCControlBulkLoad, wire.NewControlBulkLoadRequest, &wire.ControlBulkLoadResponse{Err: base.ErrorCodeOf(code.InvalidState)})
		require.Contains(t, s.ends(ExitFailed, "bulk_load cancel other"), "bulk_load cancel other --forced")
	})
}

func TestMisspeltTableIsNotOneWithoutALoad(t *testing.T) {
	simulate(t, func(t *testing.T, s *testShell) {
		s.says("bulk_load.list", "[]")
		s.ok("bulk_load status temp")
		s.ends(ExitNotFound, "bulk_load status tmep")
	})
}
