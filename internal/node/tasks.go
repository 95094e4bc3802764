package node

import (
	"encoding/json"
	"errors"
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/arionkv/arion/internal/remotecmd"
	"github.com/arionkv/arion/internal/tasks"
)

func tasksCommand(board *tasks.Board) remotecmd.Command {
	return remotecmd.Command{
		Name: "background-tasks", Args: "[overdue]", Help: "the last success and the last error of each recurring task",
		Run: func(args []string) (string, error) {
			list := board.Status
			if slices.Equal(args, []string{"overdue"}) {
				list = board.Overdue
			} else if len(args) > 0 {
				return "", errors.New(`the only valid argument is "overdue"`)
			}
			text, err := json.MarshalIndent(list(), "", "  ")
			return string(text), err
		},
	}
}

var overdueTasks = prometheus.NewDesc("arion_background_tasks_overdue",
	"Recurring background tasks that are failing repeatedly or are not running.", []string{"task"}, nil)

// taskMetrics is a prometheus.Collector that exports the number of overdue background tasks.
type taskMetrics struct{ board *tasks.Board }

func (taskMetrics) Describe(out chan<- *prometheus.Desc) { out <- overdueTasks }

func (m taskMetrics) Collect(out chan<- prometheus.Metric) {
	counts := map[string]float64{}
	for _, s := range m.board.Status() {
		count := counts[s.Task]
		if s.Overdue {
			count++
		}
		counts[s.Task] = count
	}
	for task, count := range counts {
		out <- prometheus.MustNewConstMetric(overdueTasks, prometheus.GaugeValue, count, task)
	}
}
