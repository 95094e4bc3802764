package inbound

import (
	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/replica/host"
)

// notesBytes is the maximum size, in bytes, of the page that Receiver.DuplicateNotes returns.
const notesBytes = 256 << 10

// tracked returns a copy of w that is ready to be written to the raft log. If the sender provides no transaction
// information, the copy records that the changes arrived without transaction marks. The sender's progress report
// is dropped if its time is too far ahead of the local clock.
func tracked(w *kv.Duplicate, here *Duplicated) *kv.Duplicate {
	out := *w
	switch {
	case w.Sender == kv.SenderBins && !w.Track.On:
		out.Track = kv.Track{On: true, UnmarkedMS: w.LatestMS()}
	case w.Track.SettledMS > here.NowMS+uint64(maxAhead.Milliseconds()):
		out.Track.SettledMS = 0
	}
	return &out
}

// DuplicateNotes reads a page of the notes that duplications have stored in the shard that owns slot; see
// shard.Shard.Notes. The notes contain record keys, so the caller needs the Read right on the whole table.
// done is called exactly once, possibly on another goroutine.
func (in *Receiver) DuplicateNotes(who *auth.Caller, table int32, slot uint16, from, to []byte, done func(Duplicated, error)) {
	in.inspect(who, acl.Read, table, slot, done, func(r *host.Replica, out *Duplicated) (err error) {
		out.Notes, out.Next, err = r.Notes(from, to, notesBytes)
		return err
	})
}
