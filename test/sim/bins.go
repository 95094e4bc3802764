package sim

import (
	"context"
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/arionkv/arion/client"
	kvbins "github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/test/linear"
)

// The sets of a table of bins. A wipe truncates only the first, since it may tear transactions.
const (
	rowSet     = "rows"
	accountSet = "accounts"
)

// binsDoor uses a table of bins through Aerospike's protocol.
type binsDoor struct {
	table *client.Table
	conn  *client.Bins // nil until the first call
}

func (*binsDoor) kinds() []linear.Kind {
	return []linear.Kind{linear.Get, linear.MultiGet, linear.Put, linear.Put, linear.Remove, linear.Incr, linear.MultiPut}
}

func (*binsDoor) cells() int { return linear.Cells }

func (d *binsDoor) connect(ctx context.Context) error {
	if d.conn != nil {
		return nil
	}
	conn, err := d.table.Bins(ctx)
	if err == nil {
		d.conn = conn
	}
	return err
}

func (d *binsDoor) close() {
	if d.conn != nil {
		_ = d.conn.Close() // it reports no error
	}
}

func (d *binsDoor) call(ctx context.Context, in linear.Input) (out linear.Output, err error) {
	if err := d.connect(ctx); err != nil {
		return out, err
	}
	record := client.BinName(rowSet, in.Hash)
	var ops []kvbins.Op
	switch in.Kind {
	case linear.Get, linear.MultiGet:
		found, err := d.conn.Get(ctx, rowSet, record.Digest)
		if err == nil {
			out.Row = rowOf(found.Bins)
		}
		return linear.Output{Row: out.Row, Value: out.Row[in.Cell]}, absentIsFine(err)
	case linear.Incr:
		ops = []kvbins.Op{client.BinAdd(cellName(in.Cell), in.By), {Code: kvbins.OpRead, Name: cellName(in.Cell)}}
	case linear.Remove: // a bin goes when nothing is written to it
		ops = []kvbins.Op{{Code: kvbins.OpWrite, Name: cellName(in.Cell)}}
	default:
		for cell, value := range effects(in) {
			ops = append(ops, kvbins.Op{Code: kvbins.OpWrite, Particle: kvbins.ParticleString, Name: cellName(cell), Value: []byte(value)})
		}
	}
	record.Bins, err = d.conn.Operate(ctx, record, ops, client.BinWrite{})
	out.Number, _ = record.Int(cellName(linear.Counter))
	return out, err
}

func (d *binsDoor) scan(ctx context.Context) (content, error) {
	if err := d.connect(ctx); err != nil {
		return nil, err
	}
	all := content{}
	return all, d.conn.Scan(ctx, "", 0, func(r *client.BinRecord) error {
		if r.Set == rowSet || r.Set == accountSet { // and not the monitor of a transaction
			all[keyOfDigest(r.Digest)] = rowOf(r.Bins)
		}
		return nil
	})
}

// keyOfDigest returns "" for a record that no client writes.
func keyOfDigest(digest []byte) string {
	for set, names := range map[string][]string{rowSet: slices.Concat(keys, probeKeys), accountSet: accounts} {
		for _, name := range names {
			if slices.Equal(client.BinName(set, name).Digest, digest) {
				return name
			}
		}
	}
	return ""
}

func rowOf(all []kvbins.Op) (row linear.Row) {
	for _, bin := range all {
		row[cellNamed(bin.Name)] = binText(bin.Particle, bin.Value)
	}
	return row
}

func binText(particle byte, value []byte) string {
	if particle == kvbins.ParticleInteger {
		return strconv.FormatInt(int64(binary.BigEndian.Uint64(value)), 10)
	}
	return string(value)
}
