package replica

import (
	"context"

	"github.com/arionkv/arion/idl/pegasus/admin"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/internal/tasks"
	"github.com/arionkv/arion/replica/console/history"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/load"
)

// startHistory starts recording the statistics for the console's charts. s.gate must already be set.
func (s *Server) startHistory() *history.Recorder {
	return history.Start(history.Options{
		Self: s.Addr(), Read: s.reading, Peers: s.peers, Task: s.node.Tasks.Task(tasks.History, ""),
		Ask: func(ctx context.Context, addr, command string, args ...string) (string, error) {
			var text base.String
			err := s.pool.Call(ctx, addr, frame.RPCCLICall, &admin.Command{Cmd: command, Arguments: args}, &text)
			return text.V, err
		},
	})
}

// reading returns a snapshot of the server's counters for the history recorder.
func (s *Server) reading() history.Reading {
	tables := map[string]*load.Table{}
	s.host.Each(func(_, _ int32, r *host.Replica) {
		if t := r.Table(); t != nil && !t.Dropped {
			tables[t.Name] = r.TableLoad
		}
	})
	capacity, available := s.host.Space()
	reading := history.Reading{Tables: map[string]load.Sums{}, Failed: s.gate.Failures(), DiskUsed: capacity - available, DiskCapacity: capacity}
	for name, t := range tables {
		reading.Tables[name] = t.Sums()
	}
	reading.CPU = processorTime()
	return reading
}
