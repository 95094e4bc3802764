package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/test/fakekv"
)

func TestDoctorSaysWhatItCouldNotExamine(t *testing.T) {
	for command, what := range map[string]string{
		"backup.plans": "backup plans", "node.refused": "refused nodes", "node.drain-status": "drains",
		hotQueriesCommand: "queries", indexUseCommand: "index usage",
	} {
		onFake(t, command, func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
			answerEach(fake, map[string]string{command: "error: out of order"})
			findings, _, err := c.Doctor(t.Context(), 0)
			require.NoError(t, err)
			require.Regexp(t, "could not fully examine the "+what+" [^}]*out of order", fmt.Sprint(findings))
		})
	}
}

func TestDoctorReportsOverdueTasks(t *testing.T) {
	onFake(t, "on both kinds of server", func(t *testing.T, fake *fakekv.Cluster, c *Admin) {
		var board tasks.Board
		board.Task(tasks.Retention, "plan nightly").Report(errors.New("access denied"))
		text, err := json.Marshal(board.Overdue())
		require.NoError(t, err)
		answerEach(fake, map[string]string{"background-tasks": string(text)})
		fake.ServeHTTP(func(_ *fakekv.Node, w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintln(w, `arion_background_tasks_overdue{task="backup-retention"} 1`)
		})
		findings, _, err := c.Doctor(t.Context(), 0)
		require.NoError(t, err)
		const want = ` \S+ its task backup-retention is overdue: old backups are not being deleted plan nightly: access denied`
		require.Regexp(t, "warning meta"+want, fmt.Sprint(findings))
		require.Regexp(t, "warning node"+want, fmt.Sprint(findings))
	})
}
