package inbound

import (
	"bytes"
	"slices"

	"github.com/arionkv/arion/internal/toolapi"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/feed"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/replica/host"
	"github.com/arionkv/arion/replica/record"
	"github.com/arionkv/arion/replica/shard"
)

// A full copy implies the deletion of the records that it lacks; see kv.Copied. The sender no longer knows when it
// deleted them, so each delete is dated just after the write that it removes. With a later time, it would also win
// against a write that followed the real delete, and that has yet to arrive from a third table.

// impliedBytes limits the implied deletes of one request. The sender repeats the request for the rest of its range.
const impliedBytes = 512 << 10

// writePage writes the changes in w, and then the deletes that w implies. If the outcome's Next is not empty, the
// deletes from that key on are still to be made.
func writePage(r *host.Replica, w *kv.Duplicate, done shard.Done) {
	if len(w.Copied.To) == 0 {
		writeInSteps(r, w, done)
		return
	}
	changes := *w
	changes.Copied = kv.Copied{}
	writeInSteps(r, &changes, func(out kv.Outcome, err error) {
		if err != nil || out.Status != kv.OK {
			done(out, err)
			return
		}
		had := func(h record.Header) bool { return senderHasHad(w, h) }
		go writeImplied(r, w, w.Copied.From, w.Copied.To, had, done) // the search must not block the shard's goroutine
	})
}

// writeImplied deletes the records in [from, to) that part lacks, and that the sender has had. It needs no lock between
// its search and its write, because a delete loses against any newer write.
func writeImplied(r *host.Replica, part *kv.Duplicate, from, to []byte, had func(record.Header) bool, done shard.Done) {
	deletes := &kv.Duplicate{Sender: part.Sender, Table: part.Table, Slots: part.Slots}
	var rest []byte
	full, next, err := r.FindLeftover(part, from, to, func(stored []byte, h record.Header) bool {
		if len(deletes.Page) >= impliedBytes {
			rest = bytes.Clone(stored)
			return true
		}
		if had(h) {
			c := feed.Change{Kind: feed.Remove, Key: stored, TimeMS: h.WriteTimeMS + 1}
			c.Origin.Table = part.Table // with version 0, which loses against the sender's writes of the same time
			deletes.Page = c.AppendTo(deletes.Page, h.Index)
		}
		return false
	})
	if full {
		next = rest
	}
	if err != nil || len(deletes.Page) == 0 {
		done(kv.Outcome{Next: next}, err)
		return
	}
	writeInSteps(r, deletes, func(out kv.Outcome, err error) {
		out.Next = next
		done(out, err)
	})
}

// deleteRelayed deletes the leftovers of l.Origins, if they can only have come from the sender. It returns the key from
// which that is still to be done, if any.
func deleteRelayed(r *host.Replica, part *kv.Duplicate, l *toolapi.Leftovers) (next []byte, _ error) {
	if len(l.Origins) == 0 || r.Table().Settings.Source != (setting.Source{}) {
		return nil, nil
	}
	if heardMS, err := r.HeardFromOthers(part.Table); err != nil || heardMS != 0 {
		return nil, err
	}
	had := func(h record.Header) bool {
		return h.WriteTimeMS < l.BeforeMS && slices.Contains(l.Origins, h.Origin.Table)
	}
	done := make(chan error, 1)
	writeImplied(r, part, l.From, l.To, had, func(out kv.Outcome, err error) {
		next = out.Next
		done <- err
	})
	err := <-done
	return next, err
}

// senderHasHad reports whether a record of the receiver had reached the sender, or came from it, before the copy began.
func senderHasHad(part *kv.Duplicate, h record.Header) bool {
	return h.WriteTimeMS < part.Copied.BeganMS && (h.Origin.Table == part.Table || h.Index <= part.Copied.Known)
}
