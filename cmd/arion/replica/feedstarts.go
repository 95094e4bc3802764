package replica

import (
	"context"
	"encoding/json"
	"time"

	"github.com/arionkv/arion/kv/feed/group"
	"github.com/arionkv/arion/replica/host"
)

// A consumer group without workers cannot detect that a shard has deleted changes that the group still needs.
// The server that exports the group's metrics therefore asks the shard leaders for the oldest position in
// their feeds. The request and the response are JSON.

const (
	feedStartsTopic = "feed starts"
	// feedStartsTimeout is short because a metrics scrape waits for the responses.
	feedStartsTimeout = 500 * time.Millisecond
)

// feedStarts maps a table id to the oldest retained feed position of each of its shards.
type feedStarts map[int32][]group.Range

// ownFeedStarts returns the oldest feed position of each shard that this server leads in the given tables.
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
	answer, _ := json.Marshal(s.ownFeedStarts(tables)) // marshalling numbers cannot fail
	return answer
}

// askFeedStarts requests the oldest feed positions from another server. It returns nil if that server is
// slow or down.
func (s *Server) askFeedStarts(server string, tables map[int32]bool) (starts feedStarts) {
	ctx, cancel := context.WithTimeout(context.Background(), feedStartsTimeout)
	defer cancel()
	question, _ := json.Marshal(tables) // marshalling numbers cannot fail
	answer, err := s.router.Ask(ctx, server, feedStartsTopic, question)
	if err != nil || json.Unmarshal(answer, &starts) != nil {
		return nil
	}
	return starts
}

// allFeedStarts collects the oldest feed positions of all shards of the given tables. Shards whose leaders do
// not respond are omitted.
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
