package gateway

import (
	"cmp"
	"time"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/query"
)

const (
	// DefaultLimit is the number of records in a page whose request gives none.
	DefaultLimit = 100
	// MaxLimit is the greatest number of records in a page.
	MaxLimit = 10_000
	// PageBytes of keys and values end the page of a listing, and any page while memory is short. The record that
	// crosses the line is still in it.
	PageBytes = 512 << 10
	// MaxPageBytes end the page of a query on a server with plenty of memory.
	MaxPageBytes = 16 << 20
	// pageTime ends a page that finds few records, or that a limit slows, well before its request runs out of time.
	pageTime = 2 * time.Second
)

// Selection is the records that a request is about.
type Selection struct {
	query.Query
	query.Options
	// extent is what the user could read when the read began, or nil if rights cannot leave records out.
	extent *acl.Extent
}

// AsListing has the records read in the order in which they are stored.
func (s *Selection) AsListing() error {
	if s.Reverse && s.HashKey == nil {
		return Invalid.Because("reverse requires a non-empty hash key, because records are ordered only within a hash key")
	}
	s.NoIndex, s.MaxBytes = true, cmp.Or(s.MaxBytes, PageBytes)
	return nil
}

// AsPage gives the selection the limits of one page.
func (s *Selection) AsPage() error {
	if s.Limit > MaxLimit {
		return Invalid.Because("the limit of a page must be from 1 to %d, not %d", MaxLimit, s.Limit)
	}
	s.Limit, s.Patience = cmp.Or(s.Limit, DefaultLimit), pageTime
	return nil
}

// Span returns the stored keys of a selection that has a hash key.
func (s *Selection) Span() kv.Span {
	span := kv.SpanOf(s.HashKey, s.SortKeyPrefix)
	bounds := kv.Span{Lower: key.AppendStored(nil, s.HashKey, s.SortKeyFrom), Upper: span.Upper}
	if len(s.SortKeyBelow) > 0 {
		bounds.Upper = key.AppendStored(nil, s.HashKey, s.SortKeyBelow)
	}
	return span.And(bounds)
}
