package records

import (
	"context"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/idl/aerospike"
	"github.com/arionkv/arion/kv/bins"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/parse"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
)

// BinVerbs returns the record commands for tables with the bins model. Each command opens its own connection
// and uses the Aerospike protocol.
func BinVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "bins get <set> <key>",
			Short:   "read a record from a table with the bins model",
			Example: "bins get users ada\nbins get users int:7\nbins get '' digest:79e55340ff2911fc794c49ec2a8175bd9d7ca04c",
			Min:     2, Max: 2, Run: runBinsGet,
		}, {
			Use:     "bins operate <set> <key> <operation>...",
			Short:   "update and read a record's bins: write, add, append or prepend NAME=VALUE; read or remove NAME; touch",
			Example: "bins operate users ada write name=Ada\nbins operate users ada add visits=1 read visits\nbins operate users ada write 'tags=[\"a\", 1]' --ttl 1d",
			Min:     3, Max: cli.Unlimited, Writes: true, Run: runBinsOperate,
			ShowsRows: func(c *cli.Run) bool { return slices.Contains(c.Texts(0), "read") },

			Flags: func(f *pflag.FlagSet) {
				f.String("ttl", "", "time to live in seconds, never, or keep; default: the table's setting")
				generationFlag(f)
			},
		}, {
			Use:     "bins del <set> <key>",
			Short:   "delete a record from a table with the bins model",
			Example: "bins del users ada\nbins del users int:7",
			Min:     2, Max: 2, Flags: generationFlag, Writes: true, Run: runBinsDel,
		}, {
			Use:     "bins scan [set]",
			Short:   "show the records of one set or of all sets",
			Example: "bins scan users\nbins scan --limit 10 -o json",
			Max:     1, Run: runBinsScan,
			Flags: func(f *pflag.FlagSet) { f.Int("limit", 0, "stop after this many records; 0 = no limit") },
		},
	}
}

// binKey returns a BinRecord that identifies a record, built from the command's first two arguments: an
// Aerospike set name and a key. The key is written as digest:HEX, as int:N, or as a plain string. The digest
// depends on the key's type, so the string 7 and int:7 identify different records.
func binKey(c *cli.Run) (*client.BinRecord, error) {
	r := &client.BinRecord{Set: c.Text(0)}
	text := c.Args[1] // keeps the quoting marker, so that a quoted key is never parsed as digest: or int:
	if digest, ok := strings.CutPrefix(text, "digest:"); ok {
		b, err := hex.DecodeString(digest)
		if err != nil || len(b) != aerospike.DigestLen {
			return nil, cli.Usagef("a digest must be 40 hexadecimal digits; bins scan shows the digests")
		}
		r.Digest = b
		return r, nil
	}
	if number, ok := strings.CutPrefix(text, "int:"); ok {
		n, err := strconv.ParseInt(number, 10, 64)
		if err != nil {
			return nil, cli.Usagef(fmt.Sprintf("%q is not a 64-bit integer", number))
		}
		r.Key = binary.BigEndian.AppendUint64([]byte{bins.ParticleInteger}, uint64(n))
	} else {
		b, err := c.Bytes(1)
		if err != nil {
			return nil, err
		}
		r.Key = append([]byte{bins.ParticleString}, b...)
	}
	r.Digest = client.BinDigest(r.Set, r.Key)
	return r, nil
}

// ConnectBins opens an Aerospike-protocol connection to the current table. The caller must close it.
func ConnectBins(ctx context.Context, c *cli.Run) (*client.Bins, error) {
	t, _, err := c.Session.ExistingTable(ctx)
	if err != nil {
		return nil, err
	}
	return t.Bins(ctx)
}

// OnBins calls f with a connection to the current table, under the command timeout.
func OnBins(ctx context.Context, c *cli.Run, f func(context.Context, *client.Bins) error) error {
	return c.Brief(ctx, func(ctx context.Context) error {
		b, err := ConnectBins(ctx, c)
		if err != nil {
			return err
		}
		defer func() { _ = b.Close() }()
		return unmet(c, f(ctx, b))
	})
}

// openBins starts a result with one row per record. In human-readable output, a record whose key is not
// stored is shown as digest:HEX, which the other commands accept as a key.
func openBins(c *cli.Run) {
	shape := render.Shape{Verb: c.Verb, Columns: render.Columns("set", "key", "digest", "generation", "expires", "bins"), Alone: 6}
	shape.Line = func(p *render.Printer, row []any) string {
		name := p.Text(row[1])
		if row[1] == nil {
			name = "digest:" + p.Text(row[2])
		}
		return fmt.Sprintf("%s %s : %s", p.Quote(render.Bytes(row[0].(string))), name, p.Text(row[5]))
	}
	c.Result = c.Session.Printer.Begin(shape)
}

func binRow(c *cli.Run, r *client.BinRecord) error {
	line := transfer.BinLineOf(r)
	values, err := json.Marshal(line.Bins)
	if err != nil {
		return err
	}
	var key any
	if len(line.Key) > 0 {
		key = line.Key
	}
	return c.Result.Row(line.Set, key, line.Digest, line.Generation, cli.OptionalTime(line.Expires), json.RawMessage(values))
}

func runBinsGet(ctx context.Context, c *cli.Run) error {
	key, err := binKey(c)
	if err != nil {
		return err
	}
	return OnBins(ctx, c, func(ctx context.Context, b *client.Bins) error {
		r, err := b.Get(ctx, key.Set, key.Digest)
		if err != nil {
			return err
		}
		r.Key = key.Key
		openBins(c)
		if err := binRow(c, r); err != nil {
			return err
		}
		return c.Done(render.Summary{})
	})
}

func runBinsDel(ctx context.Context, c *cli.Run) error {
	key, err := binKey(c)
	if err != nil {
		return err
	}
	return OnBins(ctx, c, func(ctx context.Context, b *client.Bins) error {
		key.Key = nil // delete by digest only, since the stored key may differ
		_, err := b.Operate(ctx, key, nil, client.BinWrite{Remove: true, IfGeneration: ifGeneration(c)})
		if err != nil {
			return err
		}
		return c.Done(render.Summary{Text: "OK"})
	})
}

// binOperations maps the operation names of bins operate to protocol operation codes. The protocol has no
// code for removing a bin, which is a write without a value.
var binOperations = map[string]byte{
	"write": bins.OpWrite, "add": bins.OpAdd, "append": bins.OpAppend, "prepend": bins.OpPrepend, "read": bins.OpRead, "remove": bins.OpWrite, "touch": bins.OpTouch,
}

// binOps parses the operations that follow the set name and the key in the command's arguments. The operation
// "touch" takes no argument, "read" and "remove" take NAME, and all other operations take NAME=VALUE.
func binOps(c *cli.Run) (ops []bins.Op, err error) {
	for words := c.Args[2:]; len(words) > 0; {
		word := parse.Text(words[0])
		code, ok := binOperations[word]
		if !ok {
			return nil, cli.Usagef(fmt.Sprintf(
				"%q is not an operation; the choices are write, add, append, prepend, read, remove and touch", word))
		}
		op := bins.Op{Code: code}
		if words = words[1:]; code != bins.OpTouch {
			if len(words) == 0 {
				return nil, cli.Usagef(word + " needs the name of a bin")
			}
			name, text, valued := strings.Cut(parse.Text(words[0]), "=")
			if op.Name = name; valued == (word == "read" || word == "remove") {
				return nil,
					cli.Usagef(fmt.Sprintf("%s %s is invalid; use write NAME=VALUE or read NAME", word, parse.Text(words[0])))
			}
			if valued {
				op.Particle, op.Value, err = binValue(text)
			}
			if err != nil {
				return nil, cli.Usagef(fmt.Sprintf("the bin %q cannot hold this JSON value: %v; "+
					"to store it as text, write it as a JSON string", name, err))
			}
			words = words[1:]
		}
		ops = append(ops, op)
	}
	return ops, nil
}

// binValue parses text as JSON if it is valid JSON, and otherwise treats it as a string. null is also treated
// as a string, because writing a null would delete the bin.
func binValue(text string) (particle byte, data []byte, err error) {
	if json.Valid([]byte(text)) {
		particle, data, err = bins.ParseJSON([]byte(text))
		if err != nil || particle != bins.ParticleNone {
			return particle, data, err
		}
	}
	return bins.ParticleString, []byte(text), nil
}

// runBinsOperate applies all operations atomically. Because it both writes and prints rows, it validates
// --columns and --sort first: a usage error must mean that nothing was sent.
func runBinsOperate(ctx context.Context, c *cli.Run) error {
	key, err := binKey(c)
	if err != nil {
		return err
	}
	ops, err := binOps(c)
	if err != nil {
		return err
	}
	w := client.BinWrite{IfGeneration: ifGeneration(c)}
	switch text := c.FlagText("ttl"); text {
	case "":
	case "never":
		w.TTL = -1
	case "keep":
		w.KeepTTL = true
	default:
		if w.TTL, err = cli.TTL("ttl", text); err != nil {
			return err
		}
	}
	shape := render.Shape{Verb: c.Verb, Columns: render.Columns("bin", "value"), Alone: 2}
	if err := c.Session.Printer.CheckView(shape.Columns); err != nil {
		return err
	}
	return OnBins(ctx, c, func(ctx context.Context, b *client.Bins) error {
		results, err := b.Operate(ctx, key, ops, w)
		if err != nil {
			return err
		}
		if len(results) == 0 {
			return c.Done(render.Summary{Text: "OK"})
		}
		shape.Line = func(p *render.Printer, row []any) string { return p.Text(row[0]) + " = " + p.Text(row[1]) }
		c.Result = c.Session.Printer.Begin(shape)
		for _, r := range results {
			c.Row(r.Name, json.RawMessage(bins.AppendJSON(nil, r.Particle, r.Value)))
		}
		return c.Done(render.Summary{})
	})
}

// scanBins calls f for each record in set, or in all sets if set is empty. The scan is a single streaming
// request, so it has no cursor and is not subject to the command timeout.
func scanBins(ctx context.Context, c *cli.Run, set string, limit int, f func(*client.BinRecord) error) error {
	b, err := ConnectBins(ctx, c)
	if err != nil {
		return err
	}
	defer func() { _ = b.Close() }()
	return b.Scan(ctx, set, limit, f)
}

func runBinsScan(ctx context.Context, c *cli.Run) error {
	openBins(c)
	if err := scanBins(ctx, c, c.Optional(0, ""), c.FlagInt("limit"), func(r *client.BinRecord) error { return binRow(c, r) }); err != nil {
		return err
	}
	return c.Done(render.Summary{})
}
