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
	"github.com/arionkv/arion/shell/transfer/live"
	"github.com/arionkv/arion/shell/warn"
)

// redisCopy holds the state of one run of copy_redis.
type redisCopy struct {
	*cli.Run
	source  live.RedisSource
	servers []string
	runIDs  []string // run IDs of the servers when the command started
	keys    int64    // number of keys reported by the source; 0 if unknown
	table   *client.Table
	write   importTarget
	// replaces is set if the table was not empty at the start. Each key must then be cleared before it is
	// written.
	replaces bool
	cursor   redisCursor
	saved    time.Time // when the cursor was last saved
	pace     cli.Pace
	bar      *cli.Progress
	expiry   expiryRules
	warnings []warn.Warning

	written                  int64 // number of records written
	equal                    int64 // number of keys verified
	refused, left, different transfer.KeyTally
	surplus                  transfer.KeyTally // see findSurplus
}

// redisCursor is the saved progress of copy_redis. The cursor file is kept after a successful copy, so that
// repeating the command only compares, and never overwrites data that clients have written since.
type redisCursor struct {
	Copy        string `json:"copy"` // identifies the source and target
	TableNumber int64  `json:"table_number,omitempty"`
	// Servers maps each server whose scan has started to its next SCAN cursor, or to scanDone. The map key
	// includes the server's run ID, so a server that has restarted or been replaced is copied again from the
	// beginning.
	Servers  map[string]string `json:"servers"`
	Keys     int64             `json:"keys"` // number of keys read so far
	Copied   bool              `json:"copied"`
	Verified bool              `json:"verified"`
}

const (
	scanDone = "done"
	// saveEvery is the minimum interval between writes of the cursor file, since each write syncs to disk.
	saveEvery = time.Second
	// keysAtOnce is the number of keys that are cleared or compared concurrently.
	keysAtOnce = 64
)

func (r *redisCopy) loadCursor() error {
	what := fmt.Sprintf("database %d of %s, match %q, to %q", r.source.Database, r.source.Address, r.source.Match, r.table.Name())
	r.cursor = redisCursor{Copy: what}
	return readCopyCursor(r.FlagText("cursor_file"), &r.cursor, &r.cursor.Copy)
}

func (r *redisCopy) saveCursor() error {
	r.saved = time.Now()
	return cli.WriteCursor(r.FlagText("cursor_file"), r.cursor)
}

// eachPage calls visit with each page of the scanner s, until visit returns false or the scan ends.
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

// eachTablePage is like eachPage, but scans the keys of the whole table, without values.
func (r *redisCopy) eachTablePage(ctx context.Context, visit func([]client.Row) (bool, error)) error {
	scanners, err := r.table.UnorderedScanners(ctx, 1, client.ScanOptions{NoValue: true, Expiry: true})
	if err != nil {
		return err
	}
	return r.eachPage(ctx, scanners[0], visit)
}

func (r *redisCopy) sourceError(address string, err error) error {
	return copyFailed(r.Run, address+": "+err.Error())
}

// A keyVisitor processes a batch of keys from a source server. It may use server to read the remaining fields
// of large keys.
type keyVisitor func(ctx context.Context, server *live.RedisServer, keys []live.RedisKey) error

// scanServer passes the keys of one source server to the "visit" callback. It starts from the server's scan
// cursor in the cursors map. After each page, it updates that cursor and calls the "progressed" callback with
// the number of keys in the page.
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
		next, err := server.Page(cmp.Or(cursors[id], live.RedisStart), func(keys []live.RedisKey) error {
			count, visitErr = count+len(keys), visit(ctx, server, keys)
			return visitErr
		})
		if visitErr != nil {
			return visitErr
		}
		if err != nil {
			return r.sourceError(address, err)
		}
		cursors[id] = next
		if next == live.RedisStart {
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

// keepPace waits until the rate limit allows the given number of records to be read.
func (r *redisCopy) keepPace(ctx context.Context, records int) error {
	return cli.Sleep(ctx, r.pace.Wait(records))
}

func (r *redisCopy) copyAll(ctx context.Context) (err error) {
	if len(r.cursor.Servers) == 0 {
		r.cursor.Servers, r.cursor.Keys = map[string]string{}, 0
	}
	if err := r.saveCursor(); err != nil { // fail early if the cursor file is not writable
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
		r.warnings = append(r.warnings, warn.KeysNotCopied.New("the table rejected keys: "+r.refused.String()))
	}
	r.cursor.Copied = err == nil
	return cmp.Or(err, r.saveCursor())
}

// copyKeys copies each key either completely or not at all, because clients would mistake a partial hash for
// a complete one.
func (r *redisCopy) copyKeys(ctx context.Context, server *live.RedisServer, keys []live.RedisKey) (err error) {
	var records []transfer.Record
	var replaced [][]byte // cleared first, so that fields deleted in the source do not survive
	for _, k := range keys {
		if records = append(records, k.Records...); r.replaces && k.IsCopied() {
			replaced = append(replaced, k.Name)
		}
	}
	if err := clearHashKeys(ctx, r.table, replaced); err != nil {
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
	return clearHashKeys(ctx, r.table, spoilt)
}

// keyOutcome is the result of writing the records of one key.
type keyOutcome struct {
	written int64
	refusal string // why the table rejected a record; empty if it accepted all
}

// clearHashKeys deletes all of t's records under the given hash keys.
func clearHashKeys(ctx context.Context, t *client.Table, hashKeys [][]byte) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(keysAtOnce)
	for _, name := range hashKeys {
		group.Go(func() error {
			if len(name) == 0 { // an empty key can only be a string, and does not support range deletes
				return t.Del(ctx, nil, nil)
			}
			_, err := t.DelRange(ctx, name, client.Range{})
			return err
		})
	}
	return group.Wait()
}

// tooLarge is the rejection reason for a value that exceeds the table's size limit.
const tooLarge = "larger than " + setting.MaxValueSize

// copyBatch is the number of records written per batch.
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
