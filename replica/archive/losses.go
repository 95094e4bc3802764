package archive

import (
	"fmt"
	"time"

	"github.com/arionkv/arion/backup"
	"github.com/arionkv/arion/backup/plan"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
)

// afterDrop is for how long the archive of a dropped table goes on: other shards may have heard
// of the drop later, and a restore goes no further than the archive that ends first.
const afterDrop = time.Minute

// complete reports whether the archive of a dropped table extends afterDrop past the drop.
func complete(h *backup.Head) bool {
	return h.DroppedMS != 0 && h.UntilMS > h.DroppedMS+uint64(afterDrop.Milliseconds())
}

// noteDrop keeps in a head that has caught up whether its table is dropped, and since when.
func noteDrop(h *backup.Head, dropped bool) {
	if !dropped {
		h.DroppedMS = 0
	} else if h.DroppedMS == 0 {
		h.DroppedMS = h.UntilMS
		h.Note(plan.Loss{UnixMS: int64(h.UntilMS), What: plan.TableDropped})
	}
}

// noteLosses keeps in the head which changes of a page delete records by a rule, so that the
// preview of a restore need not read pages. It also notes whether there are transactions.
func noteLosses(h *backup.Head, page []byte) (err error) {
	for len(page) > 0 && err == nil {
		var batch []byte
		if _, batch, page, err = feed.CutBatch(page); err != nil {
			break
		}
		h.Transactions = h.Transactions || feed.HasMarks(batch)
		err = feed.Read(batch, func(c *feed.Change) error {
			if c.Kind == feed.Drop || c.Kind == feed.Wipe {
				h.Note(plan.Loss{UnixMS: int64(feed.Stamp(batch)), What: describe(c)})
			}
			return nil
		})
	}
	return err
}

func describe(c *feed.Change) string {
	switch {
	case c.Kind == feed.Drop && len(c.Key) == 0:
		return "truncate"
	case c.Kind == feed.Drop:
		return fmt.Sprintf("truncate of set %q", c.Key)
	}
	if rule, err := kv.DecodeWipeRule(c.Key); err == nil && rule.What == kv.WipeAll && rule.BeforeMS == 0 {
		return "clear_data"
	}
	return "clear_data by sort key or age"
}
