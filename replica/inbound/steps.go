package inbound

import (
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/shard"
)

// writeInSteps writes a page. It uses several log entries if the records have too many index entries for one.
func writeInSteps(r *host.Replica, w *kv.Duplicate, done shard.Done) {
	r.Write(w, func(out kv.Outcome, err error) {
		if err != nil || out.Status != kv.Incomplete {
			done(out, err)
			return
		}
		go writeRest(r, w, out.Sum, done) // copying the page must not block the shard's goroutine
	})
}

// writeRest writes the remaining changes of w, skipping the given number of changes that have already been
// written. Transaction marks can only be applied with the whole page. If w may have any, the whole page is therefore
// written once more at the end. This does not apply any change twice.
func writeRest(r *host.Replica, w *kv.Duplicate, written int64, done shard.Done) {
	rest := &kv.Duplicate{Sender: w.Sender, Table: w.Table, Slots: w.Slots}
	err := w.Each(func(version uint64, c *feed.Change) error {
		if written > 0 {
			written--
		} else {
			rest.Page = c.AppendTo(rest.Page, version)
		}
		return nil
	})
	switch {
	case err != nil:
		done(kv.Outcome{}, err)
	case !w.Track.On:
		writeInSteps(r, rest, done)
	default:
		writeInSteps(r, rest, func(out kv.Outcome, err error) {
			if err != nil || out.Status != kv.OK {
				done(out, err)
				return
			}
			writeInSteps(r, w, done)
		})
	}
}
