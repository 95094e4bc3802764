package apply

import "encoding/binary"

// Every write whose ID was supplied by an HTTP client searches for an earlier outcome, and almost never finds
// one. The search can read up to a thousand rows, so the first search in a block of IDs caches a summary for
// later searches. A summary returns the same result as the rows and charges the same cost, so replicas stay
// identical regardless of what they cache.

// maxSummaries is the maximum number of blockSummary values that a shard caches, which take about 48 KB. If more
// senders than this write to the shard, each sender has only a few outcome rows, so a search without a summary
// is cheap.
const maxSummaries = 256

// A blockSummary summarises the rows that list the outcomes of one idBlock.
type blockSummary struct {
	places [1 << placeBits / 8]byte // one bit per position in the block, set if that ID has an outcome
	cost   int                      // the cost charged for searching all rows
}

func (s *blockSummary) has(place uint16) bool { return s.places[place/8]&(1<<(place%8)) != 0 }

func (s *blockSummary) addRow(items []byte) {
	s.cost += listCost(items)
	for ; len(items) >= listItemLen; items = items[firstItemLen(items):] {
		place := binary.BigEndian.Uint16(items) % (1 << placeBits)
		s.places[place/8] |= 1 << (place % 8)
	}
}

// blockSummaries caches summaries by block. Each cached summary covers all rows of its block. The zero value
// is an empty cache.
type blockSummaries map[idBlock]*blockSummary

func (all *blockSummaries) keep(b idBlock, s *blockSummary) {
	if *all == nil || len(*all) >= maxSummaries {
		*all = blockSummaries{}
	}
	(*all)[b] = s
}

func (all *blockSummaries) addRow(b idBlock, items []byte) {
	if s := (*all)[b]; s != nil {
		s.addRow(items)
	}
}
