package aerospike

import (
	"bufio"
	"compress/gzip"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/kv/bins/row"
)

// op is an operation or a result of the recorded commands: [code, bin, particle, hex].
type op struct {
	code, particle byte
	bin            string
	value          []byte
}

func (o *op) UnmarshalJSON(b []byte) (err error) {
	var text string
	if err = json.Unmarshal(b, &[]any{&o.code, &o.bin, &o.particle, &text}); err == nil {
		o.value, err = hex.DecodeString(text)
	}
	return err
}

// recorded is a command and what a real server made of it.
type recorded struct {
	Kind   string
	Exists bool // i = 7, s = "abc", f = 0.5, b = 09, generation 2, 1000 s to live
	Info   [3]byte
	Gen    uint32
	TTL    uint32
	Ops    []op
	RC     uint8
	RGen   uint32
	Result []op
	After  *struct {
		Gen  uint16
		TTL  uint32
		Bins map[string][2]any
	}
}

const (
	nowSec     = 1000
	defaultTTL = 2592000
	lifeBefore = 1000
)

// TestCommandVectors carries out recorded commands on the recorded record, without a
// server: the form of the request, what it does, the answer.
func TestCommandVectors(t *testing.T) {
	f, err := os.Open("../../kv/bins/testdata/vectors.jsonl.gz")
	require.NoError(t, err)
	defer f.Close()
	z, err := gzip.NewReader(f)
	require.NoError(t, err)
	n := 0
	for lines := bufio.NewScanner(z); lines.Scan(); {
		var r recorded
		if !strings.Contains(lines.Text(), `"kind": "command"`) {
			continue
		}
		require.NoError(t, json.Unmarshal(lines.Bytes(), &r))
		n++
		r.check(t, lines.Text())
	}
	require.Equal(t, 1400, n)
}

func (r *recorded) check(t *testing.T, line string) {
	c := r.command()
	digest := make([]byte, aerospike.DigestLen)
	c.stored, c.set = appendStored(nil, digest), []byte("demo")
	before := r.before(t, c.stored)
	after := before
	if code := c.form(nil); code != aerospike.OK {
		c.refuse(code)
	} else if c.writes() {
		require.True(t, c.write.Valid(), line)
		next, out, err := row.Write(&c.write, before, row.Now{Sec: nowSec, DefaultTTL: defaultTTL})
		require.NoError(t, err)
		c.reply(&out)
		switch {
		case next.Remove:
			after = nil
		case !next.Keep:
			after = &kv.Record{Value: next.Row.AppendTo(nil), Expire: next.Expire}
		}
	} else if before == nil {
		c.refuse(aerospike.NotFound)
	} else {
		c.Found(kv.OK, before, nowSec)
	}
	r.checkAnswer(t, c.answer, line)
	r.checkAfter(t, after, line)
}

func (r *recorded) command() *command {
	c := new(command)
	c.session = &session{front: new(Front)}
	c.request = aerospike.Message{Info1: r.Info[0], Info2: r.Info[1], Info3: r.Info[2], Generation: r.Gen, TTL: r.TTL, OpCount: uint16(len(r.Ops))}
	for _, o := range r.Ops {
		c.request.Ops = aerospike.AppendOp(c.request.Ops, o.code, o.particle, o.bin, o.value)
	}
	return c
}

func (r *recorded) before(t *testing.T, stored []byte) *kv.Record {
	if !r.Exists {
		return nil
	}
	var ops []byte
	ops = aerospike.AppendOp(ops, bins.OpWrite, bins.ParticleInteger, "i", []byte{0, 0, 0, 0, 0, 0, 0, 7})
	ops = aerospike.AppendOp(ops, bins.OpWrite, bins.ParticleString, "s", []byte("abc"))
	ops = aerospike.AppendOp(ops, bins.OpWrite, bins.ParticleFloat, "f", []byte{0x3f, 0xe0, 0, 0, 0, 0, 0, 0})
	ops = aerospike.AppendOp(ops, bins.OpWrite, bins.ParticleBytes, "b", []byte{9})
	w := kv.Operate{Key: stored, Set: []byte("demo"), TTL: lifeBefore, Ops: ops}
	next, _, err := row.Write(&w, nil, row.Now{Sec: nowSec})
	require.NoError(t, err)
	next.Row.Generation = 2
	return &kv.Record{Value: next.Row.AppendTo(nil), Expire: next.Expire}
}

func (r *recorded) checkAnswer(t *testing.T, answer []byte, line string) {
	m, rest, err := aerospike.ParseMessage(answer)
	require.NoError(t, err)
	require.Empty(t, rest)
	require.Equal(t, r.RC, m.Result, line)
	require.Equal(t, r.RGen, m.Generation, line)
	var got, want []string
	for ops := m.Ops; len(ops) > 0; {
		o, tail, ok := kv.CutOp(ops)
		require.True(t, ok)
		got, ops = append(got, fmt.Sprintf("%d %s %d %x", o.Code, o.Name, o.Particle, o.Value)), tail
	}
	for _, o := range r.Result {
		want = append(want, fmt.Sprintf("%d %s %d %x", o.code, o.bin, o.particle, o.value))
	}
	if r.Info[0]&aerospike.Info1GetAll != 0 { // the order of bins is free
		slices.Sort(got)
		slices.Sort(want)
	}
	require.Equal(t, want, got, line)
}

func (r *recorded) checkAfter(t *testing.T, rec *kv.Record, line string) {
	if r.After == nil || rec == nil {
		require.Equal(t, r.After == nil, rec == nil, line)
		return
	}
	stored, err := row.Decode(rec.Value)
	require.NoError(t, err)
	require.Equal(t, r.After.Gen, stored.Generation, line)
	life := uint32(0)
	if rec.Expire > 0 {
		life = rec.Expire - nowSec
	}
	require.Equal(t, r.After.TTL, life, line)
	got, want := map[string]string{}, map[string]string{}
	require.True(t, bins.Each(stored.Bins, func(name []byte, particle byte, value []byte) {
		got[string(name)] = fmt.Sprintf("%d %x", particle, value)
	}))
	for name, v := range r.After.Bins {
		want[name] = fmt.Sprintf("%v %v", v[0], v[1])
	}
	require.Equal(t, want, got, line)
}
