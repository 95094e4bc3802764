package bulk

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/transfer"
)

// redisCopy is one run of copy_redis.
type redisCopy struct {
	*cli.Run
	source  transfer.RedisSource
	servers []string
	runIDs  []string // of the servers at the start
	keys    int64    // that the source says it has; 0 if it does not tell
	table   *client.Table
	write   importTarget
	// replaces says that the table had records at the start, so that each key has to be cleared before it is written.
	replaces bool
	cursor   redisCursor
	saved    time.Time // when the cursor was
	pace     cli.Pace
	bar      *cli.Progress
	expiry   expiryRules
	warnings []string

	written                  int64 // records
	equal                    int64 // keys
	refused, left, different transfer.KeyTally
	surplus                  transfer.KeyTally // see findSurplus
}

// redisCursor is the content of the cursor file. It stays after success, so that repeating the command only compares,
// and never overwrites what clients have written since.
type redisCursor struct {
	Copy        string `json:"copy"` // what is copied where
	TableNumber int64  `json:"table_number,omitempty"`
	// Servers has the next cursor of SCAN for each server that has been begun, or scanDone. The key changes when the
	// server restarts or is replaced, and its keys are then copied again.
	Servers  map[string]string `json:"servers"`
	Keys     int64             `json:"keys"` // that have been read
	Copied   bool              `json:"copied"`
	Verified bool              `json:"verified"`
}

const (
	scanDone = "done"
	// saveEvery spaces out the writes of the cursor file, each of which waits for the disk.
	saveEvery = time.Second
	// keysAtOnce is how many keys are cleared or compared concurrently.
	keysAtOnce = 64
)

func (r *redisCopy) loadCursor() error {
	what := fmt.Sprintf("database %d of %s, match %q, to %q", r.source.Database, r.source.Address, r.source.Match, r.table.Name())
	r.cursor = redisCursor{Copy: what}
	if err := cli.ReadCursor(r.FlagText("cursor_file"), &r.cursor); err != nil {
		return err
	}
	if r.cursor.Copy != what {
		return anotherCopy(r.FlagText("cursor_file"), r.cursor.Copy)
	}
	return nil
}

func (r *redisCopy) saveCursor() error {
	r.saved = time.Now()
	return cli.WriteCursor(r.FlagText("cursor_file"), r.cursor)
}

// eachPage passes the pages of a scan of the table to visit, until that returns false.
func (r *redisCopy) eachPage(ctx context.Context, s *client.Scanner, visit func([]client.Row) (bool, error)) error {
	defer s.Close()
	for more := true; more; {
		var rows []client.Row
		err := r.Brief(ctx, func(ctx context.Context) (err error) {
			rows, err = s.NextPage(ctx)
			return err
		})
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err == nil && len(rows) > 0 {
			more, err = visit(rows)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// eachTablePage is eachPage for the keys of the whole table.
func (r *redisCopy) eachTablePage(ctx context.Context, visit func([]client.Row) (bool, error)) error {
	scanners, err := r.table.UnorderedScanners(ctx, 1, client.ScanOptions{NoValue: true, Expiry: true})
	if err != nil {
		return err
	}
	return r.eachPage(ctx, scanners[0], visit)
}

// sourceError marks a failure of the source, which the shell must not explain as one of its own cluster.
func (r *redisCopy) sourceError(address string, err error) error {
	return &cli.Refusal{Code: "COPY_FAILED", Exit: cli.ExitFailed, What: r.Verb + ": " + address + ": " + err.Error(),
		Try: "run the command again; with --cursor_file it resumes where it stopped"}
}

// keyVisitor works on some keys of a server, from which it may read more of them.
type keyVisitor func(ctx context.Context, server *transfer.RedisServer, keys []transfer.RedisKey) error

// scanServer visits the keys of a server from its cursor on. It updates that after each page, and then calls progressed.
func (r *redisCopy) scanServer(ctx context.Context, address string, cursors map[string]string, visit keyVisitor, progressed func(keys int) error) error {
	server, err := r.source.Open(ctx, address)
	if err != nil {
		return r.sourceError(address, err)
	}
	defer server.Close()
	id := address + " " + server.RunID()
	for cursors[id] != scanDone {
		var visitErr error
		count := 0
		next, err := server.Page(cmp.Or(cursors[id], transfer.RedisStart), func(keys []transfer.RedisKey) error {
			count, visitErr = count+len(keys), visit(ctx, server, keys)
			return visitErr
		})
		if visitErr != nil {
			return visitErr
		}
		if err != nil {
			return r.sourceError(address, err)
		}
		if cursors[id] = next; next == transfer.RedisStart {
			cursors[id] = scanDone
		}
		r.bar.Add(int64(count), 0)
		if err := progressed(count); err != nil {
			return err
		}
	}
	return nil
}

func (r *redisCopy) startProgress(unit string, done int64) {
	if r.bar = r.Progress(unit); r.source.Match == "" {
		r.bar.Total = r.keys
	}
	r.bar.Done, r.bar.Resumed = done, done
}

// keepPace waits until so many more records may be read.
func (r *redisCopy) keepPace(ctx context.Context, records int) error {
	return cli.Sleep(ctx, r.pace.Wait(records))
}

func (r *redisCopy) copyAll(ctx context.Context) (err error) {
	if len(r.cursor.Servers) == 0 {
		r.cursor.Servers, r.cursor.Keys = map[string]string{}, 0
	}
	if err := r.saveCursor(); err != nil { // a file that cannot be written should fail before the work
		return err
	}
	r.startProgress("keys copied", r.cursor.Keys)
	defer r.bar.End()
	for i := 0; i < len(r.servers) && err == nil; i++ {
		err = r.scanServer(ctx, r.servers[i], r.cursor.Servers, r.copyKeys, func(keys int) error {
			if r.cursor.Keys += int64(keys); time.Since(r.saved) < saveEvery {
				return nil
			}
			return r.saveCursor()
		})
	}
	if r.refused.Total() > 0 {
		r.warnings = append(r.warnings, "the table has refused keys: "+r.refused.String())
	}
	r.cursor.Copied = err == nil
	return cmp.Or(err, r.saveCursor())
}

// copyKeys copies each key whole or not at all, since clients would take a part of a hash for all of it.
func (r *redisCopy) copyKeys(ctx context.Context, server *transfer.RedisServer, keys []transfer.RedisKey) (err error) {
	var records []transfer.Record
	var replaced [][]byte // so that no field outlives its deletion in the source
	for _, k := range keys {
		if records = append(records, k.Records...); r.replaces && k.IsCopied() {
			replaced = append(replaced, k.Name)
		}
	}
	if err := r.clear(ctx, replaced); err != nil {
		return err
	}
	outcomes := map[string]keyOutcome{}
	if err := r.store(ctx, records, outcomes); err != nil {
		return err
	}
	var spoilt [][]byte
	for _, k := range keys {
		for !k.IsWhole() {
			if k, err = server.NextFields(k); err != nil {
				return r.sourceError(r.source.Address, err)
			}
			if err := r.store(ctx, k.Records, outcomes); err != nil {
				return err
			}
		}
		o := outcomes[string(k.Name)]
		if k.Fault != nil && o.written > 0 {
			o.refusal = k.Fault.Error()
		}
		if o.refusal == "" {
			r.written += o.written
			continue
		}
		r.refused.Add(o.refusal, k.Name)
		spoilt = append(spoilt, k.Name)
	}
	return r.clear(ctx, spoilt)
}

// keyOutcome is what has become of the records of a key.
type keyOutcome struct {
	written int64
	refusal string // why the table has refused one; empty = it has taken all
}

// clear deletes the records that the table has under the hash keys.
func (r *redisCopy) clear(ctx context.Context, hashKeys [][]byte) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(keysAtOnce)
	for _, name := range hashKeys {
		group.Go(func() error {
			if len(name) == 0 { // it can only be a string, and has no range
				return r.table.Del(ctx, nil, nil)
			}
			_, err := r.table.DelRange(ctx, name, client.Range{})
			return err
		})
	}
	return group.Wait()
}

// tooLarge is why the table refuses a value.
const tooLarge = "larger than " + setting.MaxValueSize

// copyBatch is how many records are written at once.
const copyBatch = 2000

func (r *redisCopy) store(ctx context.Context, records []transfer.Record, outcomes map[string]keyOutcome) error {
	for batch := range slices.Chunk(records, copyBatch) {
		if err := r.keepPace(ctx, len(batch)); err != nil {
			return err
		}
		for i := range batch {
			r.expiry.apply(&batch[i])
		}
		refused, err := r.write(ctx, batch)
		if err != nil {
			return err
		}
		for i := range batch {
			o := outcomes[string(batch[i].HashKey)]
			switch {
			case refused[i] == nil:
				o.written++
			case errors.Is(refused[i], client.ErrTooLarge):
				o.refusal = tooLarge
			default:
				o.refusal = "invalid"
			}
			outcomes[string(batch[i].HashKey)] = o
		}
	}
	return nil
}
