package pegasus

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/arionkv/arion/front/pegasus/reads"
	"github.com/arionkv/arion/kv"
	"github.com/arionkv/arion/kv/key"
)

// Servers ask each other for open scans, and hand theirs over when they stop. relay.go says why.
//
//	cursor: table id u32 │ id u64 │ encoder u8 │ query; see kv.AppendQuery
//
// The question for a cursor ends after the id.
const (
	findCursorTopic = "pegasus find cursor"
	keepCursorTopic = "pegasus keep cursor"
	cursorIDLen     = 4 + 8

	// peerTimeout bounds the search for a cursor, and the handover of all.
	peerTimeout = time.Second
	// cursorsAtOnce is how many are handed over concurrently.
	cursorsAtOnce = 16
)

func appendCursorID(tableID int32, id kv.Resume) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, uint32(tableID)), uint64(id))
}

// cursorID returns zeros, which no scan has, if b is too short.
func cursorID(b []byte) (tableID int32, id kv.Resume) {
	if len(b) < cursorIDLen {
		return 0, 0
	}
	return int32(binary.BigEndian.Uint32(b)), kv.Resume(binary.BigEndian.Uint64(b[4:]))
}

func encodeCursor(tableID int32, id kv.Resume, q kv.Range) []byte {
	q.Open = false
	head := append(appendCursorID(tableID, id), byte(slices.Index(reads.ScanEncoders, q.As)))
	b, _ := kv.AppendQuery(head, &q) // scans have no Where
	return b
}

// decodeCursor returns nil for what no server sends. The result aliases b.
func decodeCursor(b []byte) *kv.Range {
	if len(b) <= cursorIDLen || int(b[cursorIDLen]) >= len(reads.ScanEncoders) {
		return nil
	}
	query, _ := new(kv.QueryDecoder).Decode(b[cursorIDLen+1:])
	q, ok := query.(*kv.Range)
	if !ok || len(q.Lower) < key.SlotLen {
		return nil
	}
	q.Open, q.As = true, reads.ScanEncoders[b[cursorIDLen]]
	return q
}

// findCursor answers with an open scan, if it is here. It stays here, since the answer may be lost.
func (s *Records) findCursor(question []byte) []byte {
	tableID, id := cursorID(question)
	if q, ok := s.inventory.Scans().Peek(tableID, id); ok {
		return encodeCursor(tableID, id, q)
	}
	return nil
}

func (s *Records) keepCursor(cursor []byte) []byte {
	tableID, id := cursorID(cursor)
	if q := decodeCursor(cursor); q != nil && id > 0 {
		s.inventory.Scans().Keep(tableID, id, q)
	}
	return nil
}

// cursor returns the open scan with an id, from this server or else from the first other one that has
// it; nil if none does. An id does not tell who holds it, because a server that stops passes its scans on.
func (s *Records) cursor(tableID int32, id kv.Resume) *kv.Range {
	if q, ok := s.inventory.Scans().Peek(tableID, id); ok {
		return &q
	}
	if id <= 0 { // Go's client asks for 0 after every error
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), peerTimeout)
	defer cancel()
	peers := s.Peers()
	answers := make(chan *kv.Range, len(peers))
	for _, addr := range peers {
		go func() {
			found, _ := s.router.Ask(ctx, addr, findCursorTopic, appendCursorID(tableID, id)) // a silent server has none
			answers <- decodeCursor(found)
		}()
	}
	for range peers {
		if q := <-answers; q != nil {
			return q
		}
	}
	return nil
}

// HandOverScans gives the open scans to the servers that lead their keys, or to any other. A server
// calls it when it stops. Scans that nobody takes within a second end, as they do in a crash.
func (s *Records) HandOverScans(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, peerTimeout)
	defer cancel()
	peers := s.Peers()
	if len(peers) == 0 {
		return
	}
	var group errgroup.Group
	group.SetLimit(cursorsAtOnce)
	for _, open := range s.inventory.Scans().All() {
		if ctx.Err() != nil {
			break
		}
		to := cmp.Or(s.router.ShardAt(open.TableID, uint16(open.Range.Slots().From)).Leader, peers[0])
		group.Go(func() error {
			_, err := s.router.Ask(ctx, to, keepCursorTopic, encodeCursor(open.TableID, open.ID, open.Range))
			return err
		})
	}
	_ = group.Wait() // the server stops regardless
}
