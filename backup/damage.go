package backup

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/arionkv/arion/backup/store"
)

// A backup does not read the files that it reuses. Whoever finds a file damaged therefore leaves an empty object
// beside it, which makes the next backup upload the file again. The marker needs no directory of its own, so a server
// can delete it even if another user has written it.
const damagedSuffix = ".damaged"

// Upload stores the file, unless the store has a usable copy. It reports whether it has called open and sent the file.
func (f *File) Upload(
	ctx context.Context, s store.Store, key []byte, open func() (io.ReadCloser, error),
) (sent bool, err error) {
	object := ObjectOf(f.SHA256, key)
	damaged, err := s.Has(ctx, object+damagedSuffix)
	if err != nil {
		return false, err
	}
	if !damaged {
		reusable, err := store.Reusable(ctx, s, object, store.StoredSize(f.Size, key))
		if reusable || err != nil {
			return false, err
		}
	}
	content, err := open()
	if err != nil {
		return false, err
	}
	err = errors.Join(s.Put(ctx, object, f.Size, content), content.Close())
	if err == nil && damaged {
		err = s.Remove(ctx, object+damagedSuffix)
	}
	return err == nil, err
}

// noteDamage marks an object as damaged if failure, the result of reading it, shows that. It returns failure.
func noteDamage(ctx context.Context, s store.Store, object string, failure error) error {
	if !errors.Is(failure, ErrDamaged) && !errors.Is(failure, store.ErrSealed) {
		return failure
	}
	if err := putAll(ctx, s, object+damagedSuffix, nil); err != nil {
		return fmt.Errorf("%w; delete that object, or later backups will reuse it, because marking it failed: %w",
			failure, err)
	}
	return failure
}

// noteIntact removes the marker of an object that has been repaired.
func noteIntact(ctx context.Context, s store.Store, object string) error {
	marker := object + damagedSuffix
	if marked, err := s.Has(ctx, marker); !marked || err != nil {
		return err
	}
	if err := s.Remove(ctx, marker); err != nil {
		return fmt.Errorf("%s is intact, but a restore will refuse it until you delete %s: %w", object, marker, err)
	}
	return nil
}

// An Inventory is a listing of a store's files.
type Inventory struct {
	store   store.Store
	key     []byte
	objects map[string]store.Object
}

func newInventory(s store.Store, key []byte, objects []store.Object) *Inventory {
	v := &Inventory{store: s, key: key, objects: make(map[string]store.Object, len(objects))}
	for _, o := range objects {
		v.objects[o.Name] = o
	}
	return v
}

// TakeInventory lists the files of all backups in a store.
func TakeInventory(ctx context.Context, s store.Store, key []byte) (*Inventory, error) {
	objects, err := s.List(ctx, filesDir)
	return newInventory(s, key, objects), err
}

// Check returns ErrDamaged if a file of the tables is missing, has the wrong size or has been found damaged. It reads
// no contents, but opens some files that may be in an archive storage class.
func (v *Inventory) Check(ctx context.Context, tables ...Table) error {
	doubtful, err := v.lookUp(tables...)
	if err != nil {
		return err
	}
	return openOldest(ctx, v.store, doubtful)
}

// lookUp is Check without requests to the store. It returns the files that may be in an archive storage class.
func (v *Inventory) lookUp(tables ...Table) (doubtful []store.Object, damage error) {
	damage = (&Manifest{Tables: tables}).eachFile(func(t *Table, shard *Shard, f *File) error {
		name := ObjectOf(f.SHA256, v.key)
		o, found := v.objects[name]
		_, marked := v.objects[name+damagedSuffix]
		problem := ""
		switch want := store.StoredSize(f.Size, v.key); {
		case !found:
			problem = "is missing from the store"
		case o.Size != want:
			problem = fmt.Sprintf("has %d bytes instead of %d", o.Size, want)
		case marked:
			problem = "has failed its checksum; if you have repaired it, run backup verify"
		case o.MayBeCold:
			doubtful = append(doubtful, o)
		}
		if problem == "" {
			return nil
		}
		return fmt.Errorf("%w: %s of table %s, shard %d, %s (%s)",
			ErrDamaged, f.Name, t.Name, shard.Number, problem, name)
	})
	return doubtful, damage
}
