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

// These constants control the search for the archived page that contains a given version. A page is named after
// its first version, and a store can only list names in ascending order. The listing must therefore start
// somewhat before the wanted version. If the listing finds that versions are missing, it restarts from an even
// earlier version.
const (
	// firstLookBack is the number of versions by which the first listing starts early. Even with one page per
	// version, the names fit in a single S3 response.
	firstLookBack  = 512
	lookBackFactor = 16
	// maxOverlap is the number of pages that a listing must have seen before it treats a gap as real. The last
	// page written by a deposed leader may span several pages of the next leader, so a page with an earlier
	// name could still cover the gap.
	maxOverlap = 64
)

// A page is one object in a shard's archive of changes. Only the versions greater than page.after, up to and
// including page.to, are to be read from the object.
type page struct {
	store.Object
	after, to uint64
}

// pages yields, in order, the pages that contain versions greater than the given version. Pages may overlap
// after a leader change, but the yielded version ranges never do. If versions are missing, the sequence ends
// with a *gap error.
func (s archived) pages(ctx context.Context, at store.Store, after uint64) iter.Seq2[page, error] {
	return store.Listing(func(yield func(page) bool) error {
		last := max(after, s.From)
		for back := uint64(firstLookBack); ; back *= lookBackFactor {
			start := ""
			if back != 0 && back < last-min(last, s.Begin) { // back is 0 after an overflow
				start = s.dir() + pageName(last-back, 0)
			}
			passed, err := s.listFrom(ctx, at, start, &last, yield)
			if !errors.Is(err, ErrNotArchived) || start == "" || passed >= maxOverlap {
				return err
			}
		}
	})
}

// listFrom lists the archived pages whose names sort after the start argument. It yields each page that contains
// the version following *last, and then sets *last to that page's final version. It returns the number of pages
// seen, including pages that it skipped.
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

// gap is the error returned when a range of versions is missing from a series.
type gap struct {
	Series
	from, to uint64
}

func (g *gap) Error() string {
	return fmt.Sprintf("%v: versions %d to %d of shard %d (%s%s)", ErrNotArchived, g.from, g.to, g.Shard, g.dir(), pageName(g.from, g.to))
}

func (g *gap) Unwrap() error { return ErrNotArchived }

// IsGap reports whether err means that changes are missing from an archive. The changes after such a gap can
// only be restored on top of a later backup.
func IsGap(err error) bool { return errors.As(err, new(*gap)) }

// pageOf parses the range of versions from the object name of an archived page. The isPage result is false for
// any other object, such as the Head of a series.
func pageOf(name string) (from, to uint64, isPage bool) {
	first, second, _ := strings.Cut(path.Base(name), "-")
	if len(first) != versionDigits || len(second) < versionDigits {
		return 0, 0, false
	}
	from, errFrom := strconv.ParseUint(first, 16, 64)
	to, errTo := strconv.ParseUint(second[:versionDigits], 16, 64) // a stray copy may have a suffix
	return from, to, errFrom == nil && errTo == nil
}

// versionDigits is the number of hex digits that pageName uses for a version.
const versionDigits = 16
