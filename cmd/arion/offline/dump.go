package offline

import (
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"github.com/arionkv/arion/internal/raft/logread"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/setting"
	metaraft "github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/replica/command"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/shard"
)

// Records prints the records in the node's databases. It shows raw storage: writes that were not
// flushed exist only in the raft log and are missing, and expired records appear until they are
// compacted away.
func (n *Node) Records(o Options) error {
	replicas, err := n.replicas(o.Shard)
	if err != nil {
		return err
	}
	printed := 0
	for _, r := range replicas {
		err := eachRecord(r, func(k, v []byte) error {
			if o.Limit > 0 && printed == o.Limit {
				return errEnough
			}
			printed++
			return o.record(r, n.models[r.TableID], k, v)
		})
		if err != nil {
			return done(err)
		}
	}
	return nil
}

// record prints one row. A row that does not decode ends the dump; Verify is the way to list all
// such rows.
func (o Options) record(r shard.Inspection, m setting.Model, k, v []byte) error {
	hashKey, sortKey, err := m.SplitKey(k)
	if err != nil {
		return fmt.Errorf("shard %d.%d: key %x: %w", r.TableID, r.Shard, k, err)
	}
	h, value, err := record.Decode(v)
	if err != nil {
		return fmt.Errorf("shard %d.%d: record %x: %w", r.TableID, r.Shard, k, err)
	}
	name, expires := fmt.Sprintf("%d.%d", r.TableID, r.Shard), "never"
	if h.Expire > 0 {
		expires = time.Unix(int64(h.Expire)+record.EpochUnix, 0).UTC().Format(time.RFC3339)
	}
	written := time.UnixMilli(int64(h.WriteTimeMS)).UTC().Format(time.RFC3339Nano)
	if o.JSON {
		return o.object(map[string]any{"shard": name, "hash_key": o.Quote(hashKey), "sort_key": o.Quote(sortKey), "value": o.Quote(value),
			"expires": expires, "index": h.Index, "written": written})
	}
	_, err = fmt.Fprintf(o.Out, "%s %s : %s => %s  index %d, written %s, expires %s\n", name, o.Quote(hashKey), o.Quote(sortKey), o.Quote(value), h.Index, written, expires)
	return err
}

func (o Options) object(v any) error {
	b, err := json.Marshal(v)
	if err == nil {
		_, err = o.Out.Write(append(b, '\n'))
	}
	return err
}

// Log prints the entries that the raft logs still hold, from the index Options.From on. Being
// listed does not mean that an entry was committed: a later leader may replace the last ones.
func (n *Node) Log(o Options) error {
	printed := 0
	return done(n.eachEntry(o.Shard, o.From, func(name string, e logread.Entry) error {
		if o.Limit > 0 && printed == o.Limit {
			return errEnough
		}
		printed++
		return o.entry(name, e)
	}))
}

func (o Options) entry(name string, e logread.Entry) error {
	what, stamp := describe(e)
	if o.JSON {
		return o.object(map[string]any{"log": name, "replica": e.Replica, "index": e.Index, "term": e.Term, "kind": e.Kind, "ops": what,
			"stamp_ms": stamp, "bytes": len(e.Payload)})
	}
	_, err := fmt.Fprintf(o.Out, "%s replica %d index %d term %d %s %s\n", name, e.Replica, e.Index, e.Term, e.Kind, what)
	return err
}

// describe summarizes a log entry by the kinds and sizes of its writes, without keys or values. For
// raft's own entries and those of the catalog it gives only the size, and stampMS is 0.
func describe(e logread.Entry) (what string, stampMS uint64) {
	if e.Kind != "command" || e.Shard == metaraft.ShardID {
		return fmt.Sprintf("%d bytes", len(e.Payload)), 0
	}
	entry, err := openEntry(e.Payload)
	if err != nil {
		return "unreadable: " + err.Error(), 0
	}
	if entry.Kind != command.KindWrites {
		return fmt.Sprintf("%v (%d bytes)", entry.Kind, len(entry.Body)), entry.StampMS
	}
	var writes []string
	for c := entry.Writes(); c.Next(); {
		writes = append(writes, fmt.Sprintf("%v (%d bytes)", kv.Kind(c.Write[0]), len(c.Write)))
	}
	return strings.Join(writes, ", "), entry.StampMS
}

// openEntry unwraps the payload of a shard's raft entry and decodes the command in it.
func openEntry(payload []byte) (command.Entry, error) {
	logged, err := shard.LoggedCommand(payload)
	if err != nil {
		return command.Entry{}, err
	}
	return command.Decode(logged)
}
