// Package events puts changes of the catalog into words, for the cluster's timeline: who failed, what moved and why, who
// changed which setting.
//
// The meta server passes each command through Attach just before proposing it. The events are
// committed in the same log entry, and discarded if the command is refused.
package events

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/arionkv/arion/meta/catalog"
)

// The kinds of events. The catalog keeps a fixed number of each.
const (
	kindNode    = "node"
	kindDisk    = "disk"
	kindLeader  = "leader"
	kindShard   = "shard"
	kindTable   = "table"
	kindSetting = "setting"
	kindAccess  = "access"
)

// maxText bounds each text of an event, in bytes, and so the whole timeline to about a megabyte.
const maxText = 300

type actorKey struct{}

// WithActor names who asked for the commands that are proposed under the returned context.
func WithActor(ctx context.Context, actor string) context.Context {
	return context.WithValue(ctx, actorKey{}, actor)
}

// Actor is what WithActor was given; empty if the cluster acts by itself.
func Actor(ctx context.Context) string {
	actor, _ := ctx.Value(actorKey{}).(string)
	return actor
}

// Attach returns c with its events, or c itself if it is routine. s is the state before c.
func Attach(ctx context.Context, s *catalog.State, c catalog.Command, now time.Time) catalog.Command {
	d := describer{state: s, now: now, actor: Actor(ctx)}
	d.nodes(c)
	d.shards(c)
	d.tables(c)
	d.settings(c)
	if len(d.events) == 0 {
		return c
	}
	return &catalog.WithEvents{Command: c, Events: d.events}
}

// describer collects the events of one command. The command may yet be refused, so whatever it names may be missing.
type describer struct {
	state  *catalog.State
	now    time.Time
	actor  string
	events []catalog.Event
}

func (d *describer) note(kind, subject, format string, args ...any) {
	d.events = append(d.events, catalog.Event{UnixMS: d.now.UnixMilli(), Kind: kind, Subject: shorten(subject, maxText),
		Text: shorten(fmt.Sprintf(format, args...), maxText), By: shorten(d.actor, maxText)})
}

func (d *describer) warn(kind, subject, format string, args ...any) {
	d.note(kind, subject, format, args...)
	d.events[len(d.events)-1].Warning = true
}

func shorten(text string, limit int) string {
	if len(text) <= limit {
		return text
	}
	return strings.ToValidUTF8(text[:limit], "") + "…"
}

func (d *describer) table(id int32) string {
	if t := d.state.Table(id); t != nil {
		return t.Name
	}
	return fmt.Sprint(id)
}

// holder is the id of the node that has a replica; 0 if there is no such replica.
func (d *describer) holder(table, shard int32, replicaID int64) int64 {
	p := d.state.Shard(table, shard)
	if p == nil {
		return 0
	}
	r, _ := p.Find(replicaID)
	return r.NodeID
}

func (d *describer) absence(n *catalog.Node) time.Duration {
	return time.Duration(max(0, d.now.Unix()-n.AwaySinceUnixSec)) * time.Second
}
