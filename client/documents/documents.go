// Package documents writes documents as clients of IKV know them: named fields, found by the
// value of one of them, the primary key. A document is what a hash key has, a field one of its
// sort keys; so every other client reads them as well.
package documents

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/setting"
)

// Document has the values of fields by their names.
type Document map[string][]byte

// Table writes the documents of one table. It is safe for concurrent use. The name of the primary
// key is read once, by Open.
//
// A write of one document is atomic and is not repeated after a lost reply: client.IsUnknownOutcome
// is true of its error. A drop is one client.Table.Wipe per name, so after an error it may have
// been applied to some names or shards only.
type Table struct {
	t            *client.Table
	primary      string // name of the field
	partitioning string // name of another field that is required, or empty
}

// Open asks the servers for a table's primary key, which is its setting ikv.primary_key.
func Open(ctx context.Context, c *client.Client, table string) (*Table, error) {
	found, err := admin.New(c).GetTable(ctx, table)
	if err != nil {
		return nil, err
	}
	t := &Table{t: c.Table(table), primary: found.Envs[setting.PrimaryKey], partitioning: found.Envs[setting.PartitioningKey]}
	if t.primary == "" {
		return nil, fmt.Errorf(
			"table %s has no primary key field configured for its documents: set one with `arion --table %s envs set %s NAME`",
			table, table, setting.PrimaryKey)
	}
	return t, nil
}

// Ping checks that a meta server answers and still has the table.
func (t *Table) Ping(ctx context.Context) error {
	_, err := admin.New(t.t.Client()).QueryTable(ctx, t.t.Name())
	return err
}

func (t *Table) keyOf(d Document) ([]byte, error) {
	value := d[t.primary]
	if len(value) == 0 {
		return nil, fmt.Errorf("the document is missing the primary key field %q", t.primary)
	}
	if t.partitioning != "" && len(d[t.partitioning]) == 0 {
		return nil, fmt.Errorf("the document is missing the partitioning key field %q", t.partitioning)
	}
	return value, nil
}

// Upsert writes the fields of a document, all at once. Its other fields stay.
func (t *Table) Upsert(ctx context.Context, d Document) error {
	hashKey, err := t.keyOf(d)
	if err != nil {
		return err
	}
	puts := make([]client.Mutation, 0, len(d))
	for name, value := range d {
		if name == "" {
			return errors.New("a field has no name")
		}
		puts = append(puts, client.PutMutation([]byte(name), value, 0))
	}
	return t.commit(ctx, hashKey, puts...)
}

// DeleteFields deletes the named fields of the document with d's primary key. As in IKV, the field
// of the primary key may be among them, and the other fields then remain readable.
func (t *Table) DeleteFields(ctx context.Context, d Document, names ...string) error {
	hashKey, err := t.keyOf(d)
	if err != nil || len(names) == 0 {
		return err
	}
	deletes := make([]client.Mutation, len(names))
	for i, name := range names {
		deletes[i] = client.DeleteMutation([]byte(name))
	}
	return t.commit(ctx, hashKey, deletes...)
}

// Delete deletes the document with d's primary key. It sends one range deletion, because listing
// the fields first would miss those that a concurrent Upsert adds.
func (t *Table) Delete(ctx context.Context, d Document) error {
	hashKey, err := t.keyOf(d)
	if err != nil {
		return err
	}
	return t.commit(ctx, hashKey, client.DeleteRangeMutation(nil, nil))
}

func (t *Table) commit(ctx context.Context, hashKey []byte, list ...client.Mutation) error {
	_, err := t.t.Txn(hashKey).Then(list...).Commit(ctx)
	return err
}

// DropFields makes fields vanish from all documents, in an instant. Those written afterwards
// stay, and so does the primary key.
func (t *Table) DropFields(ctx context.Context, names ...string) error {
	return t.drop(ctx, names, nil)
}

// DropPrefixes is DropFields for all fields whose names begin so.
func (t *Table) DropPrefixes(ctx context.Context, prefixes ...string) error {
	return t.drop(ctx, nil, prefixes)
}

// drop makes one wipe after the other. As within a wipe, a failure half-way has an unknown outcome.
func (t *Table) drop(ctx context.Context, names, prefixes []string) error {
	var wipes []client.Wipe
	for _, name := range names {
		if name != t.primary {
			wipes = append(wipes, client.Wipe{SortKey: []byte(name)})
		}
	}
	for _, prefix := range prefixes {
		wipes = append(wipes, client.Wipe{Prefix: []byte(prefix), Spare: []byte(t.primary)})
	}
	for i, w := range wipes {
		err := t.t.Wipe(ctx, w)
		if e, ok := errors.AsType[*client.Error](err); ok && i > 0 {
			e.Unknown = true
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// DropLikeIKV is DropFields and DropPrefixes with the meanings that IKV gives to an empty string, which
// those refuse: the empty name is that of no field, and the empty prefix that of all but the primary key.
func (t *Table) DropLikeIKV(ctx context.Context, names, prefixes []string) error {
	if slices.Contains(prefixes, "") {
		return t.t.Wipe(ctx, client.Wipe{All: true, Spare: []byte(t.primary)})
	}
	names = slices.DeleteFunc(slices.Clone(names), func(name string) bool { return name == "" })
	return t.drop(ctx, names, prefixes)
}

// DropAll makes all documents vanish, in an instant.
func (t *Table) DropAll(ctx context.Context) error {
	return t.t.Wipe(ctx, client.Wipe{All: true})
}
