package main

import (
	"github.com/arionkv/arion/test/bench/compare"
	"github.com/arionkv/arion/test/bench/records"
	"github.com/arionkv/arion/test/bench/zones"
)

// These cases control the page cache or the network, with calls that only Linux has.
func init() {
	benchmarks = append(benchmarks,
		benchmark{"mixes", records.Mixes, "mixed and steady loads, against Kvrocks and PostgreSQL"},
		benchmark{"builds", records.Builds, "those loads on several builds of Arion, with a control"},
		benchmark{"ceilings", compare.Ceilings, "the estimated rate of one server on many processors"},
		benchmark{"ranges", records.Ranges, "gets, ranges, counts and puts, against Kvrocks and PostgreSQL"},
		benchmark{"queries", records.Queries, "filters, updates of fields and indexes, against PostgreSQL's jsonb"},
		benchmark{"aerospike", records.Aerospike, "gets, puts, paged scans and Lua functions through Aerospike's protocol"},
		benchmark{"replicated", records.Replicated, "three replicas, against three members of MongoDB"},
		benchmark{"disk", records.Disk, "a table larger than memory, against Kvrocks and fio"},
		benchmark{"bulk", records.Bulk, "the shell's imports, exports, selects and changes by filter, against psql"},
		benchmark{"zones", zones.Case, "round trips and faults of a cluster in three zones"})
}
