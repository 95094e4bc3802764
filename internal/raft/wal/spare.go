package wal

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"
)

const (
	// maxSpares is how many freed segments are kept for reuse.
	maxSpares   = 2
	sparePrefix = "spare-"
	// bulkyWrite is the mean write size from which new segments are only reserved and not zeroed.
	// Zeroing speeds up the syncs of small writes, which then need no file system metadata update.
	// With large writes that gain is negligible, and zeroing doubles the bytes written.
	bulkyWrite = 256 << 10
)

// segmentSize doubles with each segment up to the maximum, so that a new log starts small.
func (s *Store) segmentSize(seq uint64) int64 {
	return min(s.maxSegment(), max(s.maxSegment()*firstSegmentBytes/maxSegmentBytes, 2*headerLen)<<min(seq-1, 16))
}

func (s *Store) maxSegment() int64 { return cmp.Or(s.o.maxSegment, maxSegmentBytes) }

func roundUp(n int64) int64 { return (n + 4095) &^ 4095 }

// makeSegment returns a new segment, from a spare if there is one of that size.
//
// The file gets its final name only after its header is durable. A spare is not zeroed: its old
// records carry another segment number, which parseRecord rejects.
func (s *Store) makeSegment(seq uint64, size int64) (*segment, error) {
	names, err := s.disk.List()
	if err != nil {
		return nil, err
	}
	from, f := sparePrefix+"new", file(nil)
	for _, n := range names {
		if strings.HasPrefix(n, sparePrefix) && n != from && s.reusable(s.spareStaleMS[n]) {
			if f, err = s.openSized(n, size); err == nil {
				from = n
				break
			}
		}
	}
	if f == nil || err != nil {
		if f, err = s.disk.Create(from); err != nil {
			return nil, err
		}
		if err := s.provide(f, size); err != nil {
			return nil, closeFile(f, errors.Join(err, s.disk.Remove(from)))
		}
	}
	_, err = f.WriteAt(encodeHeader(seq, size), 0)
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = s.disk.Rename(from, segmentName(seq))
	}
	if err == nil {
		err = s.disk.SyncDir()
	}
	if err != nil {
		return nil, closeFile(f, err)
	}
	g := &segment{file: f, seq: seq, size: size, stale: from != sparePrefix+"new", staleMS: s.spareStaleMS[from]}
	delete(s.spareStaleMS, from)
	return g, nil
}

// provide allocates the space of a new segment. Reserving comes first because it fails early,
// whereas writing zeros would fill the disk completely before finding it too small.
func (s *Store) provide(f file, size int64) error {
	err := f.Reserve(size)
	if err != nil && !errors.Is(err, errors.ErrUnsupported) {
		return err
	}
	if err != nil {
		return fill(f, 0, size)
	}
	const step = 1 << 20
	for from := int64(0); from < size && err == nil && s.worthZeroing(); from += step {
		err = fill(f, from, min(size, from+step))
	}
	return err
}

// worthZeroing is false while writes are bulky, or wait for the segment. What is only reserved reads as zeros too.
func (s *Store) worthZeroing() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.meanWrite < bulkyWrite && s.want == 0
}

// openSized opens a spare of the right size, other ones are removed.
func (s *Store) openSized(name string, size int64) (file, error) {
	f, err := s.disk.Open(name)
	if err != nil {
		return nil, err
	}
	n, err := f.Size()
	if err == nil && n == size {
		return f, nil
	}
	return nil, errors.Join(closeFile(f, err), s.disk.Remove(name), fs.ErrNotExist)
}

// recycle disposes of a segment that the manifest no longer lists. Up to maxSpares full-size
// segments are kept for reuse, and others are deleted.
func (s *Store) recycle(g *segment) error {
	names, err := s.disk.List()
	if err != nil {
		return err
	}
	staleMS := cmp.Or(g.staleMS, s.now().UnixMilli())
	if n := segmentName(g.seq); g.size == s.maxSegment() && spares(names) < maxSpares && s.reusable(staleMS) {
		spare := fmt.Sprintf("%s%016x", sparePrefix, g.seq)
		if err = s.disk.Rename(n, spare); err == nil && s.o.EraseAfter > 0 {
			s.spareStaleMS[spare] = staleMS
		}
	} else {
		err = s.disk.Remove(n)
	}
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// closeRecycled closes the file of a segment after recycle. One that was deleted is freed in steps.
func (s *Store) closeRecycled(f file) error {
	if opened, ok := f.(osFile); ok {
		if native, ok := opened.File.(*os.File); ok {
			s.deleted.Add(native)
			return nil
		}
	}
	return f.Close()
}

func spares(names []string) (n int) {
	for _, name := range names {
		if strings.HasPrefix(name, sparePrefix) {
			n++
		}
	}
	return n
}
