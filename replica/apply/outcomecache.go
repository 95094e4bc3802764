package apply

import "encoding/binary"

// Every write whose id comes from an HTTP client looks for an earlier outcome, and nearly none finds one. That search
// would read up to a thousand rows, so the first search in a block leaves a summary for the following ones.
// A summary gives the same answer as the rows, and counts the same cost. Replicas therefore agree, whatever they cache.

// maxSummaries bounds the summaries of a shard to about 48 KB. With more senders, each has few rows to search.
const maxSummaries = 256

// blockSummary describes the rows that list the outcomes of an idBlock.
type blockSummary struct {
	places [1 << placeBits / 8]byte // a bit for each place that has an outcome
	cost   int                      // of a search through all rows
}

func (s *blockSummary) has(place uint16) bool { return s.places[place/8]&(1<<(place%8)) != 0 }

func (s *blockSummary) addRow(items []byte) {
	s.cost += listCost(items)
	for ; len(items) >= listItemLen; items = items[firstItemLen(items):] {
		place := binary.BigEndian.Uint16(items) % (1 << placeBits)
		s.places[place/8] |= 1 << (place % 8)
	}
}

// blockSummaries has only summaries that cover all rows of their blocks. The zero value is empty.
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
