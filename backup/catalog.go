package backup

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"slices"

	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/backup/store"
)

// Every cluster that writes backups or archives to a location also stores a plan.Catalog there, named after
// the cluster's number.
const (
	catalogsDir   = "catalogs/"
	catalogFormat = 1
)

// catalogPattern matches the object names that catalogName returns.
var catalogPattern = regexp.MustCompile(`^` + catalogsDir + `[0-9a-f]{1,16}$`)

func catalogName(cluster int64) string { return fmt.Sprintf("%s%x", catalogsDir, uint64(cluster)) }

// WriteCatalog stores c as the catalog of the given cluster, replacing any previous catalog.
func WriteCatalog(ctx context.Context, at store.Store, cluster int64, c plan.Catalog) error {
	c.Format = catalogFormat
	text, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return putSummed(ctx, at, catalogName(cluster), text)
}

// EnsureCatalog stores c only if the given cluster has no catalog yet. It always returns the name of the
// catalog object, even if it also returns an error.
func EnsureCatalog(ctx context.Context, at store.Store, cluster int64, c plan.Catalog) (name string, err error) {
	name = catalogName(cluster)
	_, err = readAll(ctx, at, name)
	if errors.Is(err, store.ErrNotExist) {
		err = WriteCatalog(ctx, at, cluster, c)
	}
	return name, err
}

// ReadCatalog returns the catalog of the given cluster, or an empty catalog if the cluster has not written
// one.
func ReadCatalog(ctx context.Context, at store.Store, cluster int64) (plan.Catalog, error) {
	c, err := readCatalog(ctx, at, catalogName(cluster))
	if errors.Is(err, store.ErrNotExist) {
		return c, nil
	}
	return c, err
}

// Catalogs returns the catalogs of all clusters.
func Catalogs(ctx context.Context, at store.Store) ([]plan.Catalog, error) {
	objects, err := at.List(ctx, catalogsDir)
	objects = slices.DeleteFunc(objects, func(o store.Object) bool { return !catalogPattern.MatchString(o.Name) })
	all := make([]plan.Catalog, len(objects))
	for i := 0; err == nil && i < len(objects); i++ {
		all[i], err = readCatalog(ctx, at, objects[i].Name)
	}
	return all, err
}

func readCatalog(ctx context.Context, at store.Store, name string) (plan.Catalog, error) {
	text, err := readSummed(ctx, at, name)
	if err != nil {
		return plan.Catalog{}, err
	}
	var c plan.Catalog
	if err := json.Unmarshal(text, &c); err != nil {
		return plan.Catalog{}, fmt.Errorf("%w: %s: %w", ErrDamaged, name, err)
	}
	if c.Format != catalogFormat {
		return plan.Catalog{}, fmt.Errorf("%s has format %d, but this build supports only format %d; use the newer release",
			name, c.Format, catalogFormat)
	}
	return c, nil
}

// Owner returns the cluster that has claimed the backup location, or "" if the location is unclaimed.
func Owner(ctx context.Context, at store.Store) (string, error) {
	owner, err := readAll(ctx, at, clusterObject)
	if errors.Is(err, store.ErrNotExist) {
		return "", nil
	}
	return string(owner), err
}

// OwnerAndCatalogs returns the results of Owner and Catalogs. It returns ErrDamaged if the location contains
// backups and catalogs but has no owner. In that case a restore could not determine which catalog to use, and
// would not detect that tables were renamed or swapped.
func OwnerAndCatalogs(ctx context.Context, at store.Store) (string, []plan.Catalog, error) {
	owner, err := Owner(ctx, at)
	if err != nil {
		return "", nil, err
	}
	all, err := Catalogs(ctx, at)
	if err != nil || owner != "" || len(all) == 0 {
		return owner, all, err
	}
	ids, err := IDs(ctx, at)
	if err == nil && len(ids) > 0 {
		err = fmt.Errorf("%w: the object %q is missing or empty", ErrDamaged, clusterObject)
	}
	return "", all, err
}
