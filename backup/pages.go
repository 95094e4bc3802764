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

// A store can only list names in ascending order, and a page is named after the version at which it starts.
// The page that contains a given version therefore sorts somewhere before that version. To find the page, a
// listing starts a little early, and restarts from further back if it finds a gap.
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

// A page is an archived object of a series, together with the range of versions (after, to] to read from it.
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

// listFrom lists the pages whose names sort after the name start. It yields each page that continues from
// version *last, and advances *last. It returns the number of pages seen, including those that were not yielded.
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

// pageOf parses the version range from the name of a page. isPage is false if the name belongs to a head or
// to an unrelated object.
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
