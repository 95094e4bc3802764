package ops

import (
	"maps"
	"slices"
	"strconv"
)

// Rates are a number a second for each shard of a table, by index.
type Rates map[int]float64

// Sum adds up the shards.
func (r Rates) Sum() (sum float64) {
	for _, index := range slices.Sorted(maps.Keys(r)) { // in order: the last digits depend on it
		sum += r[index]
	}
	return sum
}

// Hottest returns the shard with the highest rate, and of equal ones that with the lowest index. If
// the rate is 0, no shard was used and the index means nothing.
func (r Rates) Hottest() (index int, rate float64) {
	for _, i := range slices.Sorted(maps.Keys(r)) {
		if r[i] > rate {
			index, rate = i, r[i]
		}
	}
	return index, rate
}

// RequestRates returns the requests per second of each shard, by table name. kinds selects "read",
// "write" or both. All nodes are added up, so a shard whose leader has moved is counted in full.
func RequestRates(before, now *Cluster, kinds ...string) map[string]Rates {
	rates, _ := ratesBy(before, now, "arion_replica_shard_requests_total", func(l map[string]string) (shardOf, bool) {
		index, err := strconv.Atoi(l["shard"])
		return shardOf{l["table"], index}, err == nil && slices.Contains(kinds, l["kind"])
	})
	tables := map[string]Rates{}
	for shard, rate := range rates {
		if tables[shard.table] == nil {
			tables[shard.table] = Rates{}
		}
		tables[shard.table][shard.index] = rate
	}
	return tables
}

type shardOf struct {
	table string
	index int
}

// EntryRates gives the log entries of each shard, by the id of the table, from
// what its leader had applied at two looks.
//
// An entry can hold many writes, so this is not a request rate. Shards without a leader in both
// snapshots are omitted.
func EntryRates(before, now *Cluster) map[int32]Rates {
	earlier, tables := Sizes(before.Nodes), map[int32]Rates{}
	for id, shards := range Sizes(now.Nodes) {
		for index, is := range shards {
			was := earlier[id][index]
			if was.Leader == "" || !is.at.After(was.at) {
				continue
			}
			if tables[id] == nil {
				tables[id] = Rates{}
			}
			tables[id][index] = max(0, float64(is.Applied-was.Applied)) / is.at.Sub(was.at).Seconds()
		}
	}
	return tables
}

// A shard is hot when it is asked hotFactor times as much as the others on
// average, and more than hotFloor times a second.
const (
	hotFactor = 4
	hotFloor  = 50
)

// Hot is a shard that is asked far more than the others of its table.
type Hot struct {
	Table  Table
	Shard  int
	Kind   string  // read or write
	Rate   float64 // requests a second
	Others float64 // the same of the others, on average
}

// HotShards returns the shards that were hot between two snapshots. Reads and writes are judged
// separately, idle shards count towards the average, and a table's only shard is never hot.
func HotShards(before, now *Cluster) (found []Hot) {
	sizes := Sizes(now.Nodes)
	for _, kind := range []string{"read", "write"} {
		rates := RequestRates(before, now, kind)
		for _, t := range now.Tables {
			count := len(sizes[t.ID])
			if count < 2 {
				continue
			}
			sum := rates[t.Name].Sum()
			for _, index := range slices.Sorted(maps.Keys(rates[t.Name])) {
				rate := rates[t.Name][index]
				others := (sum - rate) / float64(count-1)
				if rate > hotFloor && rate > hotFactor*others {
					found = append(found, Hot{t, index, kind, rate, others})
				}
			}
		}
	}
	return found
}
