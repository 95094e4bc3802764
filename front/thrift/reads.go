package thrift

import (
	"bytes"
	"cmp"
	"slices"

	"github.com/apache/thrift/lib/go/thrift"

	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/gateway"
	"github.com/arionkv/arion/replica/load"
	"github.com/arionkv/arion/replica/route"
)

// multiGetBytes is the size at which a multi_get result is cut off. It is well below the frame size limit of
// 16 MB in Apache Thrift's clients.
const multiGetBytes = 4 << 20

func (c *call) get(a *store.StoreGetArgs) error {
	return c.read(operation{op: load.Get, key: c.storedKey(a.SortKey)}, func(r *route.Result) thrift.TStruct {
		result := &store.GetReply{Found: r.Status == kv.OK}
		if result.Found {
			result.Value, result.TTLSeconds = present(r.Record.Value), ttlOf(&r.Record, r.NowSec)
		}
		return &store.StoreGetResult{Success: result}
	})
}

func (c *call) exists(a *store.StoreExistsArgs) error {
	return c.read(operation{op: load.TTL, key: c.storedKey(a.SortKey)}, func(r *route.Result) thrift.TStruct {
		return &store.StoreExistsResult{Success: new(r.Status == kv.OK)}
	})
}

func (c *call) ttl(a *store.StoreTTLArgs) error {
	return c.read(operation{op: load.TTL, key: c.storedKey(a.SortKey)}, func(r *route.Result) thrift.TStruct {
		result := &store.TtlReply{Found: r.Status == kv.OK, TTLSeconds: ttlOf(&r.Record, r.NowSec)}
		return &store.StoreTTLResult{Success: result}
	})
}

func (c *call) multiGet(a *store.StoreMultiGetArgs) error {
	if err := cmp.Or(checkNotEmpty("hash_key", a.HashKey), checkNotEmpty("sort_keys", a.SortKeys)); err != nil {
		return err
	}
	lookup := &kv.Lookup{Prefix: c.storedKey(nil), Keys: a.SortKeys}
	// Every record in the reply repeats the hash key, which MaxBytes does not count, so limit the rows too.
	lookup.Want = kv.Want{HashKey: a.HashKey, MaxBytes: multiGetBytes, MaxRows: gateway.PageBytes / len(a.HashKey)}
	return c.read(operation{op: load.MultiGet, query: lookup}, func(r *route.Result) thrift.TStruct {
		result, left := new(store.MultiGetReply), a.SortKeys
		for _, row := range r.Rows {
			record := query.Record{HashKey: a.HashKey, SortKey: row.Key, Record: row.Record}
			result.Records = append(result.Records, new(recordOf(&record, false, r.NowSec)))
			left = left[1+slices.IndexFunc(left, func(k []byte) bool { return bytes.Equal(k, row.Key) }):]
		}
		if r.Status == kv.Incomplete {
			result.RemainingSortKeys = left
		}
		return &store.StoreMultiGetResult{Success: result}
	})
}

// read runs a read operation and replies with the converted result. If there is not enough memory for the
// result, it waits for memory and retries the read.
func (c *call) read(o operation, convert func(*route.Result) thrift.TStruct) error {
	answer := func(r *route.Result) error {
		if err := checkAccepted(r); err != nil {
			return err
		}
		size := len(r.Record.Value)
		for _, row := range r.Rows {
			size += len(c.hashKey) + len(row.Key) + len(row.Value)
		}
		if !c.reserveInAll(size) { // a shard returns a small result, or the first record, without reserving memory
			return gateway.ErrNoMemory
		}
		c.reply(convert(r))
		return nil
	}
	var size int64
	for { // loop because the result may grow between attempts; the call's timeout ends it
		err := c.do(o, answer)
		lacking := c.lacking.Swap(0)
		if err == nil || lacking == 0 {
			return err
		}
		size += lacking
		if err := c.ReserveAnew(c.ctx, size); err != nil {
			return err
		}
	}
}

func (c *call) countSortKeys(a *store.StoreCountSortKeysArgs) error {
	s := &gateway.Selection{Query: query.Query{HashKey: a.HashKey}}
	if err := cmp.Or(checkNotEmpty("hash_key", a.HashKey), s.AsListing()); err != nil {
		return err
	}
	return c.request.Read(c.ctx, s, func(run *query.Run, _ *gateway.ShardReader) error {
		count, err := run.Count(c.ctx)
		if err == nil {
			c.reply(&store.StoreCountSortKeysResult{Success: &count})
		}
		return err
	})
}

func (c *call) multiGetRange(a *store.StoreMultiGetRangeArgs) error {
	if err := checkNotEmpty("hash_key", a.HashKey); err != nil {
		return err
	}
	return c.page(&gateway.Selection{Query: query.Query{HashKey: a.HashKey}}, a.Selection)
}

// page replies with one page of the records in selection s that are within range r.
func (c *call) page(s *gateway.Selection, r *store.Range) error {
	if err := narrow(s, cmp.Or(r, new(store.Range))); err != nil {
		return err
	}
	return c.request.Read(c.ctx, s, func(run *query.Run, _ *gateway.ShardReader) error {
		found, cursor, err := run.Page(c.ctx)
		if err != nil {
			return err
		}
		nowSec := uint32(c.session.o.Router.NowMS()/1000 - key.EpochUnix)
		records := make([]store.StoredRecord, len(found))
		page := &store.Page{Records: make([]*store.StoredRecord, len(found))}
		for i := range found {
			records[i] = recordOf(&found[i], s.NoValue, nowSec)
			page.Records[i] = &records[i]
		}
		if cursor != "" {
			page.Cursor = &cursor
		}
		c.reply(&store.StoreScanResult{Success: page}) // multi_get_range uses the same result encoding
		return nil
	})
}

// narrow applies the bounds, filters and limits of range r to selection s.
func narrow(s *gateway.Selection, r *store.Range) error {
	switch {
	case r.Stop != nil && len(r.Stop) == 0:
		return gateway.Invalid.Because("the range's stop key is empty; leave it unset to read to the end")
	case len(r.Suffix) > 0 && len(r.Substring) > 0:
		return gateway.Invalid.Because("specify only one of suffix and substring")
	case len(r.Suffix) > 0:
		s.SortKeys = kv.Filter{Match: kv.MatchSuffix, Pattern: r.Suffix}
	case len(r.Substring) > 0:
		s.SortKeys = kv.Filter{Match: kv.MatchAnywhere, Pattern: r.Substring}
	}
	s.SortKeyFrom, s.SortKeyBelow = r.Start, r.Stop
	s.SortKeyPrefix = r.Prefix
	s.Reverse, s.NoValue = r.GetReverse(), r.GetKeysOnly()
	s.Limit, s.MaxBytes = int(r.GetLimit()), int(r.GetMaxBytes())
	s.Cursor = r.GetCursor()
	return cmp.Or(
		checkRange("limit", r.Limit, gateway.MaxLimit), checkRange("max_bytes", r.MaxBytes, gateway.MaxPageBytes),
		s.AsListing(), s.AsPage())
}

func recordOf(r *query.Record, keysOnly bool, nowSec uint32) store.StoredRecord {
	record := store.StoredRecord{HashKey: r.HashKey, SortKey: r.SortKey, TTLSeconds: ttlOf(&r.Record, nowSec)}
	if !keysOnly {
		record.Value = present(r.Value)
	}
	return record
}

func ttlOf(r *kv.Record, nowSec uint32) *int64 {
	if left := gateway.SecondsLeft(r, nowSec); left != nil {
		return new(int64(*left))
	}
	return nil
}

// present returns its argument, but replaces nil with an empty slice. Thrift would otherwise send an empty value
// as an unset field.
func present(value []byte) []byte {
	if value == nil {
		return []byte{}
	}
	return value
}
