package replica

import (
	"context"
	"encoding/json"
	"time"

	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/replica/host"
)

// A consumer group without workers does not notice that a shard has deleted changes which it needs. So the server that
// reports the group asks the leaders where their feeds start. The question and the answer are JSON.

const (
	feedStartsTopic = "feed starts"
	// feedStartsTimeout is short, since a scrape of the metrics waits for the answers.
	feedStartsTimeout = 500 * time.Millisecond
)

// feedStarts has the oldest positions that some shards keep, by the id of their table.
type feedStarts map[int32][]group.Range

// ownFeedStarts covers the shards of some tables that this server leads.
func (s *Server) ownFeedStarts(tables map[int32]bool) feedStarts {
	starts := feedStarts{}
	s.host.Each(func(table, _ int32, r *host.Replica) {
		if tables[table] && r.Leading() {
			starts[table] = append(starts[table], group.Range{At: r.OldestPosition(), Slots: r.Slots()})
		}
	})
	return starts
}

func (s *Server) answerFeedStarts(question []byte) []byte {
	var tables map[int32]bool
	if json.Unmarshal(question, &tables) != nil {
		return nil
	}
	answer, _ := json.Marshal(s.ownFeedStarts(tables)) // it has only numbers
	return answer
}

// askFeedStarts returns nil if the server is slow, down or of an earlier release.
func (s *Server) askFeedStarts(server string, tables map[int32]bool) (starts feedStarts) {
	ctx, cancel := context.WithTimeout(context.Background(), feedStartsTimeout)
	defer cancel()
	question, _ := json.Marshal(tables) // it has only numbers
	answer, err := s.router.Ask(ctx, server, feedStartsTopic, question)
	if err != nil || json.Unmarshal(answer, &starts) != nil {
		return nil
	}
	return starts
}

// allFeedStarts covers the shards of some tables whose leaders answer.
func (s *Server) allFeedStarts(tables map[int32]bool) feedStarts {
	leaders := map[string]bool{}
	for table := range tables {
		for _, shard := range s.router.Shards(table) {
			if shard.Leader != "" {
				leaders[shard.Leader] = true
			}
		}
	}
	answers := make(chan feedStarts)
	for leader := range leaders {
		go func() { answers <- s.askFeedStarts(leader, tables) }()
	}
	all := s.ownFeedStarts(tables)
	for range leaders {
		for table, starts := range <-answers {
			all[table] = append(all[table], starts...)
		}
	}
	return all
}
