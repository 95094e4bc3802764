package raft

import (
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/lni/dragonboat/v4/raftpb"
)

// commitDelay is how long a follower may wait for news of a commit.
const commitDelay = 20 * time.Millisecond

// commits holds back messages that only tell of a commit. While there are writes the
// next entry tells it too, and each message costs a wake-up, a pass of the step worker
// and an answer: without them a lone put takes half as many messages.
//
// Raft loses nothing by it: such messages may get lost anyway, and heartbeats repeat
// them.
type commits struct {
	conn sync.Locker // of the connection; guards what follows too
	send func(raftpb.MessageBatch) error

	// batch is the envelope in which the held messages will be sent. held has the latest of each
	// shard, and armed is set while a timer is due to release them.
	batch raftpb.MessageBatch
	held  map[uint64]raftpb.Message
	armed bool
}

// hold reports whether it has taken m, an empty Replicate, to send later. Only the latest is kept
// per shard, and a Replicate with entries supersedes it. c.conn must be held.
func (c *commits) hold(b *raftpb.MessageBatch, m *raftpb.Message) bool {
	if m.Type != raftpb.Replicate {
		return false
	}
	if len(m.Entries) > 0 {
		delete(c.held, m.ShardID)
		return false
	}
	if c.held == nil {
		c.held = map[uint64]raftpb.Message{}
	}
	c.held[m.ShardID] = *m
	if !c.armed {
		c.armed, c.batch = true, *b
		time.AfterFunc(commitDelay, c.release)
	}
	return true
}

// release sends the held messages when commitDelay has passed. It runs on a timer's goroutine.
func (c *commits) release() {
	c.conn.Lock()
	defer c.conn.Unlock()
	c.armed = false
	b := c.batch
	b.Requests = slices.AppendSeq(make([]raftpb.Message, 0, len(c.held)), maps.Values(c.held))
	clear(c.held)
	if len(b.Requests) > 0 {
		_ = c.send(b) // the next message finds out too
	}
}
