package onebox

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/client"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/kv/key"
	"github.com/arionkv/arion/kv/setting"
)

// makeTables creates the tables that are missing and waits until each partition
// of each answers a read, which is what READY promises.
func (b *box) makeTables(ctx context.Context) error {
	c, err := client.Open(ctx, b.options.MetaList())
	if err != nil {
		return err
	}
	defer c.Close()
	a := admin.New(c)
	tables, err := b.wantedTables(ctx, a)
	if err != nil {
		return err
	}
	group, ctx := errgroup.WithContext(ctx)
	for i, t := range tables { // side by side: each waits for elections
		if i > 0 && awaitListed(ctx, a, tables[i-1].Name) != nil {
			return cmp.Or(group.Wait(), ctx.Err())
		}
		group.Go(func() error {
			if err := b.create(ctx, a, t); err != nil {
				return fmt.Errorf("table %s: %w", t.Name, err)
			}
			made, err := a.GetTable(ctx, t.Name)
			if err != nil {
				return err
			}
			if m := made.Envs[setting.ModelName]; m != "" && m != "records" { // its records are not for this client
				return a.WaitReady(ctx, t.Name)
			}
			return waitServing(ctx, c.Table(t.Name), made.Partitions)
		})
	}
	return group.Wait()
}

// wantedTables leaves out the store for IKV's examples unless the onebox is new, so that a directory in use gains no table.
func (b *box) wantedTables(ctx context.Context, a *admin.Admin) ([]Table, error) {
	var existing []admin.Table
	err := poll(ctx, func() (err error) {
		existing, err = a.ListTables(ctx, admin.StatusUnknown)
		return err
	})
	return slices.DeleteFunc(b.options.tables(), func(t Table) bool { return t.PrimaryKey != "" && len(existing) > 0 }), err
}

// awaitListed waits until a table has its id, which is long before it serves. Tables thus get their ids in
// the order of the flags at every start.
func awaitListed(ctx context.Context, a *admin.Admin, name string) error {
	return poll(ctx, func() error {
		all, err := a.ListTables(ctx, admin.StatusUnknown)
		if err == nil && !slices.ContainsFunc(all, func(t admin.Table) bool { return t.Name == name }) {
			return client.ErrTableNotFound
		}
		return err
	})
}

// create makes a table that is not there. Right after the start a meta may not
// know all nodes yet and refuses; it is asked again until ctx ends.
func (b *box) create(ctx context.Context, a *admin.Admin, t Table) error {
	there, err := exists(ctx, a, t)
	if there || err != nil {
		return err
	}
	return poll(ctx, func() error {
		_, err := a.CreateTable(ctx, t.Name, admin.CreateOptions{
			Partitions: t.Partitions, Replicas: b.options.replicasOf(t), Envs: t.envs(b.options.Replicas),
		})
		return err
	})
}

// exists reports whether t was created by an earlier run, and fails if its partition or replica
// count contradicts the flag. A multiple of the partition count is accepted, since it may have been
// doubled since.
func exists(ctx context.Context, a *admin.Admin, t Table) (bool, error) {
	found, err := a.GetTable(ctx, t.Name)
	switch {
	case errors.Is(err, client.ErrTableNotFound):
		return false, nil
	case err != nil:
		return false, err
	case t.Partitions != 0 && found.Partitions%t.Partitions != 0, t.Replicas != 0 && found.Replicas != t.Replicas: // they can be doubled
		return true, fmt.Errorf("already exists with %d partitions and %d replicas, which differs from --table",
			found.Partitions, found.Replicas)
	}
	return true, nil
}

// waitServing reads one key of every partition until each has answered.
func waitServing(ctx context.Context, t *client.Table, partitions int) error {
	group, ctx := errgroup.WithContext(ctx)
	for index := range partitions {
		hashKey := keyIn(int32(index), int32(partitions))
		group.Go(func() error {
			err := poll(ctx, func() error {
				_, err := t.Exist(ctx, hashKey, nil)
				return err
			})
			if err != nil {
				return fmt.Errorf("partition %d of %s is not available: %w", index, t.Name(), err)
			}
			return nil
		})
	}
	return group.Wait()
}

// keyIn finds a hash key in the given partition by trial, which takes count attempts on average.
func keyIn(index, count int32) []byte {
	for n := 0; ; n++ {
		hashKey := strconv.AppendInt([]byte("onebox-probe-"), int64(n), 10)
		if key.PartitionIndex(key.Hash(hashKey, nil), count) == index {
			return hashKey
		}
	}
}
