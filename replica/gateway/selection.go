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
	// DefaultLimit is the number of records in a page if the request specifies no limit.
	DefaultLimit = 100
	// MaxLimit is the maximum number of records in a page.
	MaxLimit = 10_000
	// PageBytes is the size of keys and values at which a page of a listing ends. It also applies to all other
	// pages while memory is short. The record that exceeds the limit is still included.
	PageBytes = 512 << 10
	// MaxPageBytes is the size at which a page of a query ends if the server has enough memory.
	MaxPageBytes = 16 << 20
	// pageTime is the time after which a page ends if it finds few records or is slowed by a rate limit. It is
	// well below the request's timeout.
	pageTime = 2 * time.Second
)

// A Selection describes the records that a request reads.
type Selection struct {
	query.Query
	query.Options
	// extent is what the user was allowed to read when the read started, or nil if permissions cannot hide any
	// records.
	extent *acl.Extent
}

// AsListing configures the selection to read records in their stored order, without using an index.
func (s *Selection) AsListing() error {
	if s.Reverse && s.HashKey == nil {
		return Invalid.Because("reverse requires a non-empty hash key, because records are ordered only within a hash key")
	}
	s.NoIndex, s.MaxBytes = true, cmp.Or(s.MaxBytes, PageBytes)
	return nil
}

// AsPage validates the selection's limit, and applies the default limits for one page.
func (s *Selection) AsPage() error {
	if s.Limit > MaxLimit {
		return Invalid.Because("the limit of a page must be from 1 to %d, not %d", MaxLimit, s.Limit)
	}
	s.Limit, s.Patience = cmp.Or(s.Limit, DefaultLimit), pageTime
	return nil
}

// Span returns the range of stored keys covered by a selection that has a hash key.
func (s *Selection) Span() kv.Span {
	span := kv.SpanOf(s.HashKey, s.SortKeyPrefix)
	bounds := kv.Span{Lower: key.AppendStored(nil, s.HashKey, s.SortKeyFrom), Upper: span.Upper}
	if len(s.SortKeyBelow) > 0 {
		bounds.Upper = key.AppendStored(nil, s.HashKey, s.SortKeyBelow)
	}
	return span.And(bounds)
}
