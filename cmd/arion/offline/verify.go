package offline

import (
	"encoding/binary"
	"fmt"

	"github.com/arionkv/arion/internal/raft/logread"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	metaraft "github.com/arionkv/arion/meta/raft"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/shard"
)

// Report is what Verify found.
type Report struct {
	Replicas, Records, Entries int64
	Problems                   []string
}

// maxProblems bounds the report: a directory that is damaged throughout needs no
// list of every byte.
const maxProblems = 100

func (r *Report) problem(format string, args ...any) {
	if len(r.Problems) < maxProblems {
		r.Problems = append(r.Problems, fmt.Sprintf(format, args...))
	}
}

// Verify reads all files of the node outside its trash, or only those of the named shard, checking
// their checksums and consistency. Damage is listed in the Report. An error means that the replicas
// could not even be listed.
func (n *Node) Verify(only string) (*Report, error) {
	replicas, err := n.replicas(only)
	if err != nil {
		return nil, err
	}
	report := &Report{}
	for _, r := range replicas {
		report.Replicas++
		report.engine(r, n.models[r.TableID])
		report.replicaFiles(r)
	}
	report.log(n, only)
	if only == "" {
		report.node(n)
	}
	return report, nil
}

// engine reads one replica's database and checks that every key and record decodes. For the model
// "records" it also checks that the slot stored in the key matches the key's hash.
func (r *Report) engine(i shard.Inspection, m setting.Model) {
	name := fmt.Sprintf("shard %d.%d", i.TableID, i.Shard)
	err := eachRecord(i, func(k, v []byte) error {
		r.Records++
		if hashKey, sortKey, err := m.SplitKey(k); err != nil {
			r.problem("%s: key %x: %v", name, k, err)
		} else if m == setting.ModelRecords && binary.BigEndian.Uint16(k) != key.SlotOf(key.Hash(hashKey, sortKey)) {
			r.problem("%s: key %x is stored in a slot that does not match its hash", name, k)
		}
		if _, _, err := record.Decode(v); err != nil {
			r.problem("%s: record %x: %v", name, k, err)
		}
		return nil
	})
	if err == nil && i.Engine != "" {
		err = verifyDatabase(i.Engine, i.Slots)
	}
	if err != nil {
		r.problem("%s: %v", name, err)
	}
}

// log reads the raft logs: entries follow one another without a gap, terms never
// fall, and every command can be decoded.
func (r *Report) log(n *Node, only string) {
	var last logread.Entry
	err := n.eachEntry(only, 0, func(name string, e logread.Entry) error {
		r.Entries++
		same := last.Shard == e.Shard && last.Replica == e.Replica && last.Index > 0
		if same && e.Index != last.Index+1 {
			r.problem("log %s: entry %d follows entry %d", name, e.Index, last.Index)
		}
		if same && e.Term < last.Term {
			r.problem("log %s: entry %d has term %d after term %d", name, e.Index, e.Term, last.Term)
		}
		if e.Kind == "command" && e.Shard != metaraft.ShardID {
			if _, err := openEntry(e.Payload); err != nil {
				r.problem("log %s: entry %d: %v", name, e.Index, err)
			}
		}
		e.Payload = nil
		last = e
		return nil
	})
	if err != nil {
		r.problem("log: %v", err)
	}
}
