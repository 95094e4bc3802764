package fakekv

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/front/pegasus/reads"
	"github.com/arionkv/arion/idl/pegasus/base"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/internal/kvcode"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/read"
)

// Reads of several records are translated, run and encoded by the servers' own code.

func (r *request) settings() *setting.Values {
	values, _ := setting.Parse(r.t.envs) // they were checked when they were set
	return &values
}

func (r *request) partition() key.Slots {
	return key.PartitionSlots(r.h.PartitionIndex, int32(len(r.t.parts)))
}

func (r *request) origin() reads.Origin {
	return reads.Origin{TableID: r.h.AppID, PartitionIndex: r.h.PartitionIndex, Server: r.n.addr}
}

// answer runs a query. A script may hold the reply back, so its rows are left to the garbage collector.
func (r *request) answer(v read.View, q kv.Query, reply func(kv.Rows) frame.Message) frame.Message {
	rows, err := new(read.Reader).Query(v, q)
	if err != nil {
		r.refusal = kvcode.CodeOf(err)
		return nil
	}
	return reply(rows)
}

func (r *request) rowsReply(rows kv.Rows) frame.Message {
	return &reads.RowsReply{Origin: r.origin(), Rows: rows}
}

func (r *request) scanReply(rows kv.Rows) frame.Message {
	return &reads.RowsReply{Origin: r.origin(), Rows: rows, Scan: true}
}

// viewOfHashKey returns a view with the records of a hash key, and their hash key in it. The records of the empty hash
// key lie in all slots, from which servers gather them. Here they are given a name, which puts them into one slot.
func (r *request) viewOfHashKey(hashKey []byte) (read.View, []byte) {
	if len(hashKey) > 0 {
		return r.view(&r.t.store, key.AllSlots), hashKey
	}
	name, unhashed := []byte("unhashed"), hashSpan(nil)
	lo, hi := r.t.store.bounds(unhashed)
	gathered := slices.Clone(r.t.store.records[lo:hi])
	for i := range gathered {
		gathered[i].key = key.Append(nil, name, gathered[i].key[len(unhashed.start):])
	}
	return r.view(&store{records: gathered}, key.AllSlots), name
}

func (r *request) multiGet() frame.Message {
	var q reads.MultiGet
	if !r.into(&q) {
		return nil
	}
	v, hashKey := r.viewOfHashKey(q.HashKey.Bytes())
	q.HashKey = base.BlobOf(hashKey)
	return r.answer(v, q.Query(reads.DefaultLimits().ForTable(r.settings()), r.partition()), r.rowsReply)
}

func (r *request) batchGet() frame.Message {
	var q rrdb.BatchGetRequest
	if !r.into(&q) {
		return nil
	}
	v := r.view(&r.t.store, key.AllSlots)
	return r.answer(v, reads.BatchGetQuery(&q, reads.DefaultLimits(), r.partition()), r.rowsReply)
}

func (r *request) sortKeyCount() frame.Message {
	var arg base.Blob
	if !r.into(&arg) {
		return nil
	}
	v, hashKey := r.viewOfHashKey(arg.Data)
	return r.answer(v, reads.SortKeyCountQuery(hashKey, r.partition()), func(rows kv.Rows) frame.Message {
		return reads.CountReply(r.origin(), rows)
	})
}

// scan is a scanner context: a range that shrinks.
type scan struct {
	table     int32
	partition int32
	left      *kv.Range
}

func (r *request) getScanner() frame.Message {
	r.args = bytes.Clone(r.args) // the range aliases them, and outlives the call
	req := rrdb.NewGetScannerRequest()
	if !r.into(req) {
		return nil
	}
	q, err := reads.GetScannerQuery(req, reads.DefaultLimits(), r.partition())
	if err != nil {
		r.refusal = kvcode.CodeOf(err)
		return nil
	}
	left, ok := q.(*kv.Range)
	if !ok {
		return r.scanReply(kv.Rows{Status: kv.Invalid})
	}
	left.Open = false // the node keeps it, for OpenScans and ForgetScans
	return r.page(&scan{table: r.h.AppID, partition: r.h.PartitionIndex, left: left})
}

func (r *request) scan() frame.Message {
	var q rrdb.ScanRequest
	if !r.into(&q) {
		return nil
	}
	s := r.n.scans[q.ContextID]
	if s == nil || s.table != r.h.AppID || s.partition != r.h.PartitionIndex {
		return r.scanReply(kv.Rows{Status: kv.NotFound})
	}
	delete(r.n.scans, q.ContextID)
	return r.page(s)
}

func (r *request) clearScanner() frame.Message {
	var id base.Int64
	if r.into(&id) {
		delete(r.n.scans, id.V)
	}
	return nil
}

// page delivers the next records of a scan.
func (r *request) page(s *scan) frame.Message {
	v := r.view(&r.t.store, key.AllSlots)
	v.Paged = true
	return r.answer(v, s.left, func(rows kv.Rows) frame.Message {
		if rows.Status == kv.Incomplete {
			s.left.ContinueAt(rows.Next)
			s.left.MaxExamined = s.left.MaxRows // see kv.Range.Open
			r.n.nextID++
			r.n.scans[r.n.nextID] = s
			rows.Status, rows.Open = kv.OK, kv.Resume(r.n.nextID)
		}
		return r.scanReply(rows)
	})
}
