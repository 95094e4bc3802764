package typed

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/arionkv/arion/client"
)

// ErrTaken means that a value of a Unique has already been claimed by another owner.
var ErrTaken = errors.New("already taken")

// Unique enforces that each value, such as an email address, belongs to at most one owner. An index cannot
// enforce this, because its entries are spread over many shards. Claim the value in the transaction that
// stores it, and release it in the transaction that changes or deletes it.
//
// A claim is stored as a record with the hash key prefix + value, the sort key "owner", and the owner as its
// value. The table's default TTL applies to it, unless the handle is Permanent. Uniqueness is not enforced between
// two clusters that duplicate to each other: both can grant the same value.
type Unique struct {
	owners *Table[string]
	prefix string
	ttl    time.Duration
}

const ownerKey = "owner"

// NewUnique returns a handle on the claims that are stored under prefix. No other hash keys in t may start
// with that prefix. It does no I/O.
func NewUnique(t *client.Table, prefix string) *Unique {
	return &Unique{owners: New(t, String()), prefix: prefix}
}

// Permanent returns a handle on the same claims whose Claim ignores the table's default TTL; see client.Permanent. If
// the owner already has a claim that expires, Claim makes it permanent.
func (u *Unique) Permanent() *Unique { return &Unique{u.owners, u.prefix, client.Permanent} }

// Owner returns the owner of a value, or client.ErrNotFound if the value is unclaimed.
func (u *Unique) Owner(ctx context.Context, value string) (string, error) {
	return u.owners.Get(ctx, u.prefix+value, ownerKey)
}

// Claim assigns a value to an owner when tx commits. It returns ErrTaken if the value belongs to another
// owner.
func (u *Unique) Claim(ctx context.Context, tx *client.Tx, value, owner string) error {
	owners := u.owners.In(tx)
	switch present, err := owners.Get(ctx, u.prefix+value, ownerKey); {
	case errors.Is(err, client.ErrNotFound), err == nil && present == owner && u.ttl == client.Permanent:
		owners.SetTTL(u.prefix+value, ownerKey, owner, u.ttl)
	case err != nil:
		return err
	case present != owner:
		return fmt.Errorf("%.100q is %w", u.prefix+value, ErrTaken)
	}
	return nil
}

// Release frees a value when tx commits. It does nothing if the value does not belong to the given owner.
func (u *Unique) Release(ctx context.Context, tx *client.Tx, value, owner string) error {
	owners := u.owners.In(tx)
	switch present, err := owners.Get(ctx, u.prefix+value, ownerKey); {
	case errors.Is(err, client.ErrNotFound):
	case err != nil:
		return err
	case present == owner:
		owners.Del(u.prefix+value, ownerKey)
	}
	return nil
}
