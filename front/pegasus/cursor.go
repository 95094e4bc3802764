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

// Servers look up open scans on each other, and hand over their own scans when they stop; relay.go explains
// why. A scan's cursor is encoded as follows.
//
//	cursor: table id u32 │ id u64 │ encoder u8 │ query; see kv.AppendQuery
//
// A lookup request contains only the table ID and the scan ID.
const (
	findCursorTopic = "pegasus find cursor"
	keepCursorTopic = "pegasus keep cursor"
	cursorIDLen     = 4 + 8

	// peerTimeout is the timeout for finding one cursor on the other servers, and also for handing over all
	// cursors.
	peerTimeout = time.Second
	// cursorsAtOnce is the number of cursors that are handed over concurrently.
	cursorsAtOnce = 16
)

func appendCursorID(tableID int32, id kv.Resume) []byte {
	return binary.BigEndian.AppendUint64(binary.BigEndian.AppendUint32(nil, uint32(tableID)), uint64(id))
}

// cursorID decodes the table ID and scan ID at the start of b. If b is too short, it returns zeros, which
// match no scan.
func cursorID(b []byte) (tableID int32, id kv.Resume) {
	if len(b) < cursorIDLen {
		return 0, 0
	}
	return int32(binary.BigEndian.Uint32(b)), kv.Resume(binary.BigEndian.Uint64(b[4:]))
}

func encodeCursor(tableID int32, id kv.Resume, q kv.Range) []byte {
	q.Open = false
	head := append(appendCursorID(tableID, id), byte(slices.Index(reads.ScanEncoders, q.As)))
	b, _ := kv.AppendQuery(head, &q) // cannot fail: scans have no Where function
	return b
}

// decodeCursor decodes the remaining range of a scan from an encoded cursor. It returns nil if b is
// malformed. The result aliases b.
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

// findCursor handles another server's lookup of an open scan. It returns the encoded cursor, or nil if this
// server does not have it. The cursor is also kept here, because the reply may be lost.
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

// cursor returns the open scan with the given ID. It checks this server first, and then uses the first other
// server that has the scan. It returns nil if no server has it. The ID does not identify the server, because
// a stopping server hands its scans over to others.
func (s *Records) cursor(tableID int32, id kv.Resume) *kv.Range {
	if q, ok := s.inventory.Scans().Peek(tableID, id); ok {
		return &q
	}
	if id <= 0 { // the Go client asks for scan 0 after every error
		return nil
	}
	ctx, cancel := context.WithTimeout(context.Background(), peerTimeout)
	defer cancel()
	peers := s.Peers()
	answers := make(chan *kv.Range, len(peers))
	for _, addr := range peers {
		go func() {
			found, _ := s.router.Ask(ctx, addr, findCursorTopic, appendCursorID(tableID, id)) // treat an error as not found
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

// HandOverScans transfers each open scan to the server that leads its current position, or to any other
// server if that leader is unknown. It is called during shutdown. Scans that are not transferred within a
// second are lost, as they would be in a crash.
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
	_ = group.Wait() // best effort: the server stops regardless
}
