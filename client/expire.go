package client

import (
	"context"
	"errors"
	"time"
)

// Expire gives a record another TTL and leaves its value as it is, whoever writes at
// the same time; 0 and NoTTL give the table's default TTL, or else none; see Permanent. A record that
// does not exist is ErrNotFound. The hash key
// must not be empty.
//
// Servers of Apache Pegasus have no call for it: there the value travels to the client and
// back.
func (t *Table) Expire(ctx context.Context, hashKey, sortKey []byte, ttl time.Duration) error {
	defer t.c.work.begin().end()
	r, err := t.Txn(hashKey).If(Check{SortKey: sortKey, Type: ValueExist}).Then(ExpireMutation(sortKey, ttl)).Commit(ctx)
	switch {
	case errors.Is(err, ErrNotSupported) && ttl != Permanent:
		return t.Pinned().exchangeTTL(ctx, hashKey, sortKey, ttl)
	case err == nil && !r.Held:
		return &Error{Op: "expire", Table: t.name, Partition: -1, Kind: ErrNotFound}
	}
	return err
}

// exchangeTTL emulates Expire by a compare-and-exchange of the value with itself. It starts over
// whenever another writer has changed the value in between.
func (t *Table) exchangeTTL(ctx context.Context, hashKey, sortKey []byte, ttl time.Duration) error {
	for {
		value, err := t.Get(ctx, hashKey, sortKey)
		if err != nil {
			return err
		}
		r, err := t.CompareExchange(ctx, hashKey, sortKey, value, value, ttl)
		if err != nil || r.Exchanged {
			return err
		}
	}
}

// ExpireAtMutation is like ExpireMutation, but the record expires at the given time.
func ExpireAtMutation(sortKey []byte, expires time.Time) Mutation {
	m := ExpireMutation(sortKey, 0)
	m.expires = expires
	return m
}
