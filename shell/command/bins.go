package command

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

// binVerbs work on tables of the model bins. They speak Aerospike's protocol, over a connection of
// their own for each command.
func binVerbs() []verb {
	return []verb{
		{
			use:     "bins get <set> <key>",
			short:   "read a record of named values",
			example: "bins get users ada\nbins get users int:7\nbins get '' digest:79e55340ff2911fc794c49ec2a8175bd9d7ca04c",
			min:     2, max: 2, run: runBinsGet,
		}, {
			use:     "bins operate <set> <key> <operation>...",
			short:   "change and read values of a record: write, add, append, prepend NAME=VALUE, read, remove NAME, touch",
			example: "bins operate users ada write name=Ada\nbins operate users ada add visits=1 read visits\nbins operate users ada write 'tags=[\"a\", 1]' --ttl 1d",
			min:     3, max: unlimited, run: runBinsOperate,
			flags: func(f *pflag.FlagSet) {
				f.String("ttl", "", "seconds to live; never; default: as the table has it")
				generationFlag(f)
			},
		}, {
			use:     "bins del <set> <key>",
			short:   "delete a record of named values",
			example: "bins del users ada\nbins del users int:7",
			min:     2, max: 2, flags: generationFlag, run: runBinsDel,
		}, {
			use:     "bins scan [set]",
			short:   "show the records of a set, or of all",
			example: "bins scan users\nbins scan --limit 10 -o json",
			max:     1, run: runBinsScan,
			flags: func(f *pflag.FlagSet) { f.Int("limit", 0, "stop after so many records; 0 = all") },
		}, {
			use:     "bins export <file>",
			short:   "write the records of named values to a file, - for standard output, one a line as JSON",
			example: "bins export /tmp/users.jsonl\nbins export - -q",
			min:     1, max: 1, flags: binsExportFlags, run: runBinsExport, related: []string{"bins import"},
		}, {
			use:     "bins import <file>",
			short:   "write the records of a file, - for standard input, into the table: CSV, JSON or a bins export",
			example: "bins import /tmp/users.jsonl\nbins import people.csv --set users --key_column id",
			min:     1, max: 1, flags: binsImportFlags, run: runBinsImport, related: []string{"bins export"},
		},
	}
}

// binKey returns the record named by the set and key arguments. The key is digest:HEX, int:N, or
// otherwise a string. Its type is part of the digest, so 7 and int:7 are different records.
func (c *verbRun) binKey() (*client.BinRecord, error) {
	r := &client.BinRecord{Set: c.text(0)}
	text := c.args[1] // with the mark of a quoted word, which is no form
	if digest, ok := strings.CutPrefix(text, "digest:"); ok {
		b, err := hex.DecodeString(digest)
		if err != nil || len(b) != aerospike.DigestLen {
			return nil, usagef("a digest is 40 hexadecimal digits; bins scan shows them")
		}
		r.Digest = b
		return r, nil
	}
	if number, ok := strings.CutPrefix(text, "int:"); ok {
		n, err := strconv.ParseInt(number, 10, 64)
		if err != nil {
			return nil, usagef(fmt.Sprintf("%q is not a whole number of 64 bits", number))
		}
		r.Key = binary.BigEndian.AppendUint64([]byte{bins.ParticleInteger}, uint64(n))
	} else {
		b, err := c.bytes(1)
		if err != nil {
			return nil, err
		}
		r.Key = append([]byte{bins.ParticleString}, b...)
	}
	r.Digest = client.BinDigest(r.Set, r.Key)
	return r, nil
}

// connectBins gives a connection for the current table; the caller closes it.
func (c *verbRun) connectBins(ctx context.Context) (*client.Bins, error) {
	t, _, err := c.session.existingTable(ctx)
	if err != nil {
		return nil, err
	}
	return t.Bins(ctx)
}

// onBins runs f on the current table, within the time of one command.
func (c *verbRun) onBins(ctx context.Context, f func(context.Context, *client.Bins) error) error {
	return c.brief(ctx, func(ctx context.Context) error {
		b, err := c.connectBins(ctx)
		if err != nil {
			return err
		}
		defer b.Close()
		return c.unmet(f(ctx, b))
	})
}

// openBins starts a result with a row for each record. A record whose key is not stored is shown to
// people as digest:HEX, which the other verbs accept as a key.
func (c *verbRun) openBins() {
	shape := render.Shape{Verb: c.verb, Columns: render.Columns("set", "key", "digest", "generation", "expires", "bins"), Alone: 6}
	shape.Line = func(p *render.Printer, row []any) string {
		name := p.Text(row[1])
		if row[1] == nil {
			name = "digest:" + p.Text(row[2])
		}
		return fmt.Sprintf("%s %s : %s", p.Quote(render.Bytes(row[0].(string))), name, p.Text(row[5]))
	}
	c.result = c.session.Printer.Begin(shape)
}

func (c *verbRun) binRow(r *client.BinRecord) error {
	line := transfer.BinLineOf(r)
	values, err := json.Marshal(line.Bins)
	if err != nil {
		return err
	}
	var key any
	if len(line.Key) > 0 {
		key = line.Key
	}
	return c.result.Row(line.Set, key, line.Digest, line.Generation, moment(line.Expires), json.RawMessage(values))
}

func runBinsGet(ctx context.Context, c *verbRun) error {
	key, err := c.binKey()
	if err != nil {
		return err
	}
	return c.onBins(ctx, func(ctx context.Context, b *client.Bins) error {
		r, err := b.Get(ctx, key.Set, key.Digest)
		if err != nil {
			return err
		}
		r.Key = key.Key
		c.openBins()
		if err := c.binRow(r); err != nil {
			return err
		}
		return c.done(render.Summary{})
	})
}

func runBinsDel(ctx context.Context, c *verbRun) error {
	key, err := c.binKey()
	if err != nil {
		return err
	}
	return c.onBins(ctx, func(ctx context.Context, b *client.Bins) error {
		key.Key = nil // it need not be the one that is stored
		_, err := b.Operate(ctx, key, nil, client.BinWrite{Remove: true, IfGeneration: c.generation()})
		if err != nil {
			return err
		}
		return c.done(render.Summary{Text: "OK"})
	})
}

// binOperations maps the words of bins operate to operation codes. The protocol has none for
// removing a bin: that is a write without a value.
var binOperations = map[string]byte{
	"write": bins.OpWrite, "add": bins.OpAdd, "append": bins.OpAppend, "prepend": bins.OpPrepend, "read": bins.OpRead, "remove": bins.OpWrite, "touch": bins.OpTouch,
}

// binOps parses the operations after the set and key. touch has no argument, read and remove take
// NAME, and the others NAME=VALUE.
func (c *verbRun) binOps() (ops []bins.Op, err error) {
	for words := c.args[2:]; len(words) > 0; {
		word := parse.Text(words[0])
		code, ok := binOperations[word]
		if !ok {
			return nil, usagef(fmt.Sprintf("%q is no operation; there are write, add, append, prepend, read, remove and touch", word))
		}
		op := bins.Op{Code: code}
		if words = words[1:]; code != bins.OpTouch {
			if len(words) == 0 {
				return nil, usagef(word + " needs the name of a bin")
			}
			name, text, valued := strings.Cut(parse.Text(words[0]), "=")
			if op.Name = name; valued == (word == "read" || word == "remove") {
				return nil, usagef(fmt.Sprintf("%s %s; say write NAME=VALUE, read NAME", word, parse.Text(words[0])))
			}
			if valued {
				op.Particle, op.Value = binValue(text)
			}
			words = words[1:]
		}
		ops = append(ops, op)
	}
	return ops, nil
}

// binValue parses a value as JSON if all of it is JSON, and otherwise takes it as a string. null is
// a string too, because writing it would delete the bin.
func binValue(text string) (particle byte, data []byte) {
	if particle, data, err := bins.ParseJSON([]byte(text)); err == nil && particle != bins.ParticleNone && json.Valid([]byte(text)) {
		return particle, data
	}
	return bins.ParticleString, []byte(text)
}

// runBinsOperate applies all operations in one atomic step. It both writes and prints rows, so it
// checks --columns and --sort first: a usage error promises that nothing was sent.
func runBinsOperate(ctx context.Context, c *verbRun) error {
	key, err := c.binKey()
	if err != nil {
		return err
	}
	ops, err := c.binOps()
	if err != nil {
		return err
	}
	w := client.BinWrite{IfGeneration: c.generation()}
	switch text := c.flagText("ttl"); text {
	case "":
	case "never":
		w.TTL = -1
	default:
		if w.TTL, err = seconds("ttl", text); err != nil {
			return err
		}
	}
	shape := render.Shape{Verb: c.verb, Columns: render.Columns("bin", "value"), Alone: 2}
	if err := c.session.Printer.CheckView(shape.Columns); err != nil {
		return err
	}
	return c.onBins(ctx, func(ctx context.Context, b *client.Bins) error {
		results, err := b.Operate(ctx, key, ops, w)
		if err != nil {
			return err
		}
		if len(results) == 0 {
			return c.done(render.Summary{Text: "OK"})
		}
		shape.Line = func(p *render.Printer, row []any) string { return p.Text(row[0]) + " = " + p.Text(row[1]) }
		c.result = c.session.Printer.Begin(shape)
		for _, r := range results {
			c.row(r.Name, json.RawMessage(bins.AppendJSON(nil, r.Particle, r.Value)))
		}
		return c.done(render.Summary{})
	})
}

// scanBins calls f for the records of a set, or of all sets if it is empty. The scan is a single
// streamed request, so it has no cursor and is not bounded by the timeout of a command.
func (c *verbRun) scanBins(ctx context.Context, set string, limit int, f func(*client.BinRecord) error) error {
	b, err := c.connectBins(ctx)
	if err != nil {
		return err
	}
	defer b.Close()
	return b.Scan(ctx, set, limit, f)
}

func runBinsScan(ctx context.Context, c *verbRun) error {
	c.openBins()
	if err := c.scanBins(ctx, c.optional(0, ""), c.flagInt("limit"), c.binRow); err != nil {
		return err
	}
	return c.done(render.Summary{})
}
