package backup

import (
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"strconv"
	"strings"

	"github.com/arionkv/arion/backup/store"
)

// A store lists only forwards, and the name of the page that holds a version begins with some lower
// version. A listing therefore starts a little early, and if it meets a gap, again from further back.
const (
	// firstLookBack is in versions. Even if each has its own page, they fit into one reply of S3.
	firstLookBack  = 512
	lookBackFactor = 16
	// maxOverlap is how many pages a listing must have passed before it believes in a gap. The last page
	// of a deposed leader may span several of its successor's.
	maxOverlap = 64
)

// page is an object of a series, of which the versions in (after, to] are wanted.
type page struct {
	store.Object
	after, to uint64
}

// pages yields the pages with the versions above after, in order. Pages may overlap after a change of
// leader, but each version is wanted from only one. Missing versions end the sequence with a *gap.
func (s archived) pages(ctx context.Context, at store.Store, after uint64) iter.Seq2[page, error] {
	return store.Listing(func(yield func(page) bool) error {
		last := max(after, s.From)
		for back := uint64(firstLookBack); ; back *= lookBackFactor {
			start := ""
			if back != 0 && back < last-min(last, s.Begin) { // it is 0 after an overflow
				start = s.dir() + pageName(last-back, 0)
			}
			passed, err := s.listFrom(ctx, at, start, &last, yield)
			if !errors.Is(err, ErrNotArchived) || start == "" || passed >= maxOverlap {
				return err
			}
		}
	})
}

// listFrom yields the pages with names above start that continue the version last, which it advances.
// passed also counts the pages that were not needed.
func (s archived) listFrom(ctx context.Context, at store.Store, start string, last *uint64, yield func(page) bool) (passed int, _ error) {
	for o, err := range store.Browse(at).Objects(ctx, s.dir(), start) {
		if err != nil {
			return passed, err
		}
		switch from, to, isPage := pageOf(o.Name); {
		case !isPage:
			continue
		case from > *last:
			return passed, &gap{s.Series, *last, from}
		case to > *last:
			if !yield(page{o, *last, to}) {
				return passed, nil
			}
			*last = to
		}
		passed++
	}
	if *last < s.Page {
		return passed, &gap{s.Series, *last, s.Page}
	}
	return passed, nil
}

// gap is the error for versions that a series lacks.
type gap struct {
	Series
	from, to uint64
}

func (g *gap) Error() string {
	return fmt.Sprintf("%v: versions %d to %d of shard %d (%s%s)", ErrNotArchived, g.from, g.to, g.Shard, g.dir(), pageName(g.from, g.to))
}

func (g *gap) Unwrap() error { return ErrNotArchived }

// IsGap reports whether err says that an archive lacks some changes, so that only a later backup can go on with it.
func IsGap(err error) bool { return errors.As(err, new(*gap)) }

// pageOf returns the versions in the name of a page. isPage is false for a head and for foreign objects.
func pageOf(name string) (from, to uint64, isPage bool) {
	first, second, _ := strings.Cut(path.Base(name), "-")
	if len(first) != versionDigits || len(second) < versionDigits {
		return 0, 0, false
	}
	from, errFrom := strconv.ParseUint(first, 16, 64)
	to, errTo := strconv.ParseUint(second[:versionDigits], 16, 64) // a stray copy may have a suffix
	return from, to, errFrom == nil && errTo == nil
}

// versionDigits is the width of a version in pageName.
const versionDigits = 16
