package fakekv

import (
	"bufio"
	"bytes"
	"encoding/base64"
	"encoding/binary"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/internal/version"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
)

// bins answers in the protocol of Aerospike's clients: reads, writes and scans of one table,
// whatever its name.
func (c *conn) bins(in *bufio.Reader) {
	for {
		header := make([]byte, aerospike.FrameHeaderLen)
		if _, err := io.ReadFull(in, header); err != nil {
			return
		}
		kind, n, err := aerospike.ParseFrame(header)
		if err != nil {
			return
		}
		body := make([]byte, n)
		if _, err := io.ReadFull(in, body); err != nil {
			return
		}
		out := aerospike.AppendFrameHeader(nil, kind)
		if kind == aerospike.TypeInfo {
			command := strings.TrimSpace(string(body))
			out = append(out, command+"\t"+binsInfo[command]+"\n"...)
		} else if m, _, err := aerospike.ParseMessage(body); err == nil {
			out = c.n.c.binsAnswer(out, &m)
		} else {
			return
		}
		aerospike.EndFrame(out, 0)
		if _, err := c.nc.Write(out); err != nil {
			return
		}
	}
}

// binsInfo describes a node that has all of the namespace test. Other answers are empty.
var binsInfo = map[string]string{
	"namespaces": "test",
	"replicas":   "test:0,1," + base64.StdEncoding.EncodeToString(bytes.Repeat([]byte{0xff}, aerospike.Partitions/8)),
}

func (c *Cluster) binsAnswer(out []byte, m *aerospike.Message) []byte {
	c.mu.Lock()
	defer c.mu.Unlock()
	batch := m.Fields.Get(aerospike.FieldBatch)
	if batch == nil {
		return c.binsAnswerLocked(out, m, string(m.Fields.Get(aerospike.FieldDigest)))
	}
	for _, r := range BatchRows(batch) {
		answer, _, _ := aerospike.ParseMessage(c.binsAnswerLocked(nil, &r.Message, string(r.Digest)))
		answer.Timeout = r.Index
		out = append(append(answer.AppendHeader(out), answer.Fields...), answer.Ops...)
	}
	return appendBins(out, aerospike.Message{Info3: aerospike.Info3Last}, nil, nil)
}

// BatchRows is the inverse of aerospike.Batch, for the content of its field.
func BatchRows(field []byte) (rows []aerospike.Row) {
	be := binary.BigEndian
	for rest := field[5:]; len(rest) > 0; {
		r := aerospike.Row{Index: be.Uint32(rest), Digest: rest[4:24]}
		r.Info1, r.Info2, r.Info3, r.Info4, r.TTL = rest[25], rest[26], rest[27], rest[28], be.Uint32(rest[31:])
		r.Fields, r.Ops, rest, _ = aerospike.ParseParts(rest[39:], be.Uint16(rest[35:]), be.Uint16(rest[37:]))
		rows = append(rows, r)
	}
	return rows
}

func (c *Cluster) binsAnswerLocked(out []byte, m *aerospike.Message, digest string) []byte {
	if digest == "" {
		for _, digest := range slices.Sorted(maps.Keys(c.bins)) {
			r, _ := row.Decode(c.bins[digest].Value)
			if set := m.Fields.Get(aerospike.FieldSet); len(set) > 0 && string(set) != string(r.Set) {
				continue
			}
			fields := aerospike.AppendField(nil, aerospike.FieldDigest, []byte(digest))
			fields = aerospike.AppendField(fields, aerospike.FieldSet, r.Set)
			fields = aerospike.AppendField(fields, aerospike.FieldUserKey, r.UserKey)
			out = appendBins(out, aerospike.Message{Generation: uint32(r.Generation), FieldCount: 3}, fields, all(r.Bins))
		}
		return appendBins(out, aerospike.Message{Info3: aerospike.Info3Last}, nil, nil)
	}
	w := kv.Operate{Key: []byte("\x00\x00" + digest), Set: m.Fields.Get(aerospike.FieldSet), UserKey: m.Fields.Get(aerospike.FieldUserKey), Ops: m.Ops}
	if m.Info2&aerospike.Info2Delete != 0 {
		w.Mode = kv.RemoveRecord
	}
	stored := c.bins[digest]
	if m.Info2 == 0 {
		if stored == nil {
			return appendBins(out, aerospike.Message{Result: aerospike.NotFound}, nil, nil)
		}
		r, _ := row.Decode(stored.Value)
		return appendBins(out, aerospike.Message{Generation: uint32(r.Generation)}, nil, all(r.Bins))
	}
	after, done, err := row.Write(&w, stored, row.Now{Level: version.Level})
	switch {
	case err != nil || after.Keep:
	case after.Remove:
		delete(c.bins, digest)
	default:
		c.bins[digest] = &kv.Record{Value: after.Row.AppendTo(nil)}
	}
	return appendBins(out, aerospike.Message{Result: done.Code, Generation: uint32(done.Generation)}, nil, done.Results)
}

func all(stored []byte) (out []bins.Result) {
	bins.Each(stored, func(name []byte, particle byte, value []byte) {
		out = append(out, bins.Result{Name: string(name), Particle: particle, Value: value})
	})
	return out
}

func appendBins(out []byte, m aerospike.Message, fields []byte, results []bins.Result) []byte {
	m.OpCount = uint16(len(results))
	out = append(m.AppendHeader(out), fields...)
	for _, r := range results {
		out = aerospike.AppendOp(out, bins.OpRead, r.Particle, r.Name, r.Value)
	}
	return out
}
