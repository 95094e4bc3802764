package read_test

import (
	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/front/pegasus"
	"github.com/arionkv/arion/front/pegasus/reads"
	"github.com/arionkv/arion/idl/pegasus/frame"
	"github.com/arionkv/arion/idl/pegasus/rrdb"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/replica/read"
)

// Tests ask and look at replies as a client of Pegasus does, whose exchanges were
// recorded. That our encoding is that of the generated code is checked with each
// reply.

// view is what one request meets.
type view struct {
	read.View
	reads.Limits
}

func (p *part) Get(v view, encoded, dst []byte) (*rrdb.ReadResponse, error) {
	var rec kv.Record
	_, status, err := p.Reader.Get(v.View, key.AppendPlaced(nil, encoded), dst, &rec)
	return new(pegasus.GetReply).Set(p.origin, status, &rec), err
}

func (p *part) TTL(v view, encoded []byte) (*rrdb.TTLResponse, error) {
	var rec kv.Record
	_, status, err := p.Reader.Get(v.View, key.AppendPlaced(nil, encoded), nil, &rec)
	return pegasus.TTLReply(p.origin, status, &rec, v.NowSec), err
}

func (p *part) SortKeyCount(v view, hashKey []byte) (*rrdb.CountResponse, error) {
	rows, err := p.Query(v.View, reads.SortKeyCountQuery(hashKey, v.Slots))
	return reads.CountReply(p.origin, rows), err
}

func (p *part) MultiGet(v view, req *rrdb.MultiGetRequest) (*rrdb.MultiGetResponse, error) {
	r, err := p.multiGet(v, req)
	return received(p, r, new(rrdb.MultiGetResponse)), err
}

func (p *part) multiGet(v view, req *rrdb.MultiGetRequest) (*reads.RowsReply, error) {
	q := reads.NewMultiGet()
	defer q.Release()
	require.NoError(p.t, frame.Decode(frame.AppendMessage(nil, req), q))
	return p.query(v, q.Query(v.Limits, v.Slots))
}

func (p *part) BatchGet(v view, req *rrdb.BatchGetRequest) (*rrdb.BatchGetResponse, error) {
	r, err := p.query(v, reads.BatchGetQuery(req, v.Limits, v.Slots))
	return received(p, r, new(rrdb.BatchGetResponse)), err
}

func (p *part) GetScanner(v view, req *rrdb.GetScannerRequest) (*rrdb.ScanResponse, error) {
	r, err := p.getScanner(v, req)
	return received(p, r, new(rrdb.ScanResponse)), err
}

func (p *part) getScanner(v view, req *rrdb.GetScannerRequest) (*reads.RowsReply, error) {
	q, err := reads.GetScannerQuery(req, v.Limits, v.Slots)
	if err != nil {
		//nolint:nilerr // Pegasus reports an invalid request by the status of its reply.
		return &reads.RowsReply{Origin: p.origin, Rows: kv.Rows{Status: kv.Invalid}, Scan: true}, nil
	}
	r, err := p.query(v, q)
	r.Scan = true
	return r, err
}

func (p *part) Scan(v view, req *rrdb.ScanRequest) (*rrdb.ScanResponse, error) {
	r, err := p.query(v, kv.Resume(req.ContextID))
	r.Scan = true
	return received(p, r, new(rrdb.ScanResponse)), err
}

func (p *part) query(v view, q kv.Query) (*reads.RowsReply, error) {
	rows, err := p.Query(v.View, q)
	return &reads.RowsReply{Origin: p.origin, Rows: rows}, err
}

func received[M frame.Message](p *part, r *reads.RowsReply, m M) M {
	defer r.Release()
	encoded := frame.AppendMessage(nil, r)
	require.NoError(p.t, frame.Decode(encoded, m))
	require.Equal(p.t, frame.AppendMessage(nil, m), encoded)
	require.LessOrEqual(p.t, len(encoded), r.EncodedSize())
	count, bytes := sum(m)
	require.Equal(p.t, bytes, r.Bytes)
	require.True(p.t, count == r.Count || r.CountOnly)
	return m
}

// sum counts the records of a reply, and the bytes of their keys and values.
func sum(m frame.Message) (count, bytes int) {
	var kvs []*rrdb.KeyValue
	switch m := m.(type) {
	case *rrdb.MultiGetResponse:
		kvs = m.Kvs
	case *rrdb.ScanResponse:
		kvs = m.Kvs
	case *rrdb.BatchGetResponse:
		const lengthPrefix = 2 // of encoded keys
		for _, d := range m.Data {
			bytes += lengthPrefix + d.HashKey.Len() + d.SortKey.Len() + d.Value.Len()
		}
		return len(m.Data), bytes
	}
	for _, kv := range kvs {
		bytes += kv.Key.Len() + kv.Value.Len()
	}
	return len(kvs), bytes
}
