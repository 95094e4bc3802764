package thrift

import (
	"encoding/binary"
	"math"

	"github.com/arionkv/arion/idl/thrift/store"
	"github.com/arionkv/arion/internal/cursor"
	"github.com/arionkv/arion/kv/query"
	"github.com/arionkv/arion/replica/gateway"
)

var errScanner = gateway.Invalid.Because("the scanner is corrupt, or belongs to another table")

// A scanner identifies the part of a table that one scan covers. Clients receive it as a query.Token, which
// adds a version and a checksum. The token's Bound contains:
//
//	table id uvarint │ part uvarint │ parts uvarint │ hash key, if any
//
// A scanner grants no access: rights are checked for each page.
type scanner struct {
	tableID     int32
	part, parts int
	hashKey     []byte
}

func (s scanner) encode(table string) string {
	b := binary.AppendUvarint(nil, uint64(s.tableID))
	b = binary.AppendUvarint(b, uint64(s.part))
	b = binary.AppendUvarint(b, uint64(s.parts))
	return query.Token{Bound: append(b, s.hashKey...)}.Encode([]byte("scanner " + table))
}

func decodeScanner(text, table string) (scanner, error) {
	token, err := query.DecodeToken(text, []byte("scanner "+table))
	if err != nil {
		return scanner{}, errScanner
	}
	c := cursor.New(token.Bound, errScanner)
	s := scanner{tableID: int32(c.UpTo(math.MaxInt32)), part: int(c.UpTo(maxItems)), parts: int(c.UpTo(maxItems))}
	if c.Len() > 0 {
		s.hashKey = c.Rest()
	}
	return s, c.Finish()
}

func (c *call) getScanner(a *store.StoreGetScannerArgs) error {
	if err := checkNotEmpty("hash_key", a.HashKey); err != nil {
		return err
	}
	t, err := c.request.CurrentTable(c.ctx)
	if err != nil {
		return err
	}
	text := scanner{tableID: t.ID, parts: 1, hashKey: a.HashKey}.encode(a.Table)
	c.reply(&store.StoreGetScannerResult{Success: &text})
	return nil
}

func (c *call) getUnorderedScanners(a *store.StoreGetUnorderedScannersArgs) error {
	if err := checkRange("count", &a.Count, maxItems); err != nil {
		return err
	}
	t, err := c.request.CurrentTable(c.ctx)
	if err != nil {
		return err
	}
	if !c.Reserve(int(a.Count) * itemBytes) {
		return gateway.ErrNoMemory
	}
	scanners := make([]string, a.Count)
	for i := range scanners {
		scanners[i] = scanner{tableID: t.ID, part: i, parts: len(scanners)}.encode(a.Table)
	}
	c.reply(&store.StoreGetUnorderedScannersResult{Success: scanners})
	return nil
}

func (c *call) scan(a *store.StoreScanArgs) error {
	share, err := decodeScanner(a.Scanner, a.Table)
	if err != nil {
		return err
	}
	c.request.TableID = share.tableID
	return c.page(&gateway.Selection{
		Query:   query.Query{HashKey: share.hashKey},
		Options: query.Options{Part: share.part, Parts: share.parts},
	}, a.Selection)
}
