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

// Each cluster that backs up or archives to a place keeps a plan.Catalog there, under its number.
const (
	catalogsDir   = "catalogs/"
	catalogFormat = 1
)

// catalogPattern matches what catalogName returns.
var catalogPattern = regexp.MustCompile(`^` + catalogsDir + `[0-9a-f]{1,16}$`)

func catalogName(cluster int64) string { return fmt.Sprintf("%s%x", catalogsDir, uint64(cluster)) }

// WriteCatalog replaces the catalog of the cluster with a number.
func WriteCatalog(ctx context.Context, at store.Store, cluster int64, c plan.Catalog) error {
	c.Format = catalogFormat
	text, err := json.Marshal(c)
	if err != nil {
		return err
	}
	return putSummed(ctx, at, catalogName(cluster), text)
}

// EnsureCatalog writes c unless the cluster with that number has a catalog, and returns the name of the object,
// also after a failure.
func EnsureCatalog(ctx context.Context, at store.Store, cluster int64, c plan.Catalog) (name string, err error) {
	name = catalogName(cluster)
	_, err = readAll(ctx, at, name)
	if errors.Is(err, store.ErrNotExist) {
		err = WriteCatalog(ctx, at, cluster, c)
	}
	return name, err
}

// ReadCatalog returns the catalog of the cluster with a number, which is empty if it wrote none.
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
		return plan.Catalog{}, fmt.Errorf("%s has format %d, but this build only supports format %d; use a newer release",
			name, c.Format, catalogFormat)
	}
	return c, nil
}

// Owner returns the cluster that has claimed a place, or "" if none has.
func Owner(ctx context.Context, at store.Store) (string, error) {
	owner, err := readAll(ctx, at, clusterObject)
	if errors.Is(err, store.ErrNotExist) {
		return "", nil
	}
	return string(owner), err
}

// OwnerAndCatalogs returns the results of Owner and Catalogs. A place that has backups and catalogs but no owner is
// damaged: a restore could not tell which catalog applies, and would miss that tables were renamed or swapped.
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
