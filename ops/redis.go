package ops

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// redisLimits reports the tables on which Redis transactions or scripts have recently failed because of a
// limit. Several caching libraries hide such errors from their applications. It also reports commands that
// Arion does not support.
func (d *doctor) redisLimits() {
	d.redisUnknownCommands()
	failures := map[[2]string]float64{}
	for _, n := range d.now.Nodes {
		for _, x := range n.Metrics.Samples["arion_redis_recent_limit_failures"] {
			failures[[2]string{x.Labels["table"], x.Labels["kind"]}] += x.Value
		}
	}
	for _, t := range d.now.Tables {
		report := func(c code, kind, what, next string) {
			if n := failures[[2]string{t.Name, kind}]; n > 0 {
				d.find(c, Warning, "table "+t.Name, what,
					fmt.Sprintf("%.0f so far, most recently within the last hour", n), next)
			}
		}
		report(codeRedisTransactionLimit, "transaction",
			"Redis transactions or MSET commands are being rejected, and some libraries hide the error",
			"the server logs show the client and the limit; send smaller batches, or give up their atomicity with "+
				"the table setting redis.transactions=key_by_key")
		report(codeRedisScriptLimit, "script", "Redis scripts are failing because they exceed a limit",
			"the server logs show the client, the script and the limit")
	}
}

// redisUnknownCommands reports the unsupported commands that Redis clients have recently sent. Some libraries
// hide the error, with the result that a rate limiter lets everything through or a cache serves stale values.
func (d *doctor) redisUnknownCommands() {
	byTable := map[string]map[string]float64{}
	for _, n := range d.now.Nodes {
		for _, x := range n.Metrics.Samples["arion_redis_recent_unknown_commands"] {
			table := x.Labels["table"]
			if byTable[table] == nil {
				byTable[table] = map[string]float64{}
			}
			byTable[table][x.Labels["command"]] += x.Value
		}
	}
	report := func(subject string, counts map[string]float64) {
		if len(counts) > 0 {
			d.find(codeRedisCommandUnsupported, Warning, subject,
				"Redis clients send unsupported commands, and some libraries hide the error",
				mostFrequentCommands(counts)+"; each was sent within the last hour",
				"the server logs show the client; docs/reference/redis.md lists the libraries that work")
		}
	}
	for _, t := range d.now.Tables {
		report("table "+t.Name, byTable[t.Name])
	}
	report("Redis databases without a table", byTable[""])
}

// mostFrequentCommands formats the ten most frequent command names with their counts.
func mostFrequentCommands(counts map[string]float64) string {
	const maxListed = 10
	names := slices.SortedFunc(maps.Keys(counts), func(a, b string) int {
		return cmp.Or(cmp.Compare(counts[b], counts[a]), cmp.Compare(a, b))
	})
	var list []string
	for _, name := range names[:min(len(names), maxListed)] {
		list = append(list, fmt.Sprintf("%s (%.0f)", name, counts[name]))
	}
	if len(names) > maxListed {
		list = append(list, fmt.Sprintf("and %d more", len(names)-maxListed))
	}
	return strings.Join(list, ", ")
}
