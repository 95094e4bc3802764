package ops

import (
	"fmt"
	"testing"
)

func TestFailuresOfRedisClientsAreAddedUpByTable(t *testing.T) {
	now := healthy(t, end)
	table := now.Tables[0].Name
	failures := func(table, kind string) string {
		return fmt.Sprintf("arion_redis_recent_limit_failures{table=%q,kind=%q} 2", table, kind)
	}
	told(t, &now.Nodes[0].Server, failures(table, "transaction"), failures("dropped", "script"))
	told(t, &now.Nodes[1].Server, failures(table, "transaction"), failures(table, "script"))
	requireFindings(t, []string{
		"warning|table " + table + "|Redis transactions|4 so far",
		"warning|table " + table + "|Redis scripts|2 so far",
	}, Findings(now, now))
}

func TestUnknownRedisCommandsAreListedByName(t *testing.T) {
	now := healthy(t, end)
	table := now.Tables[0].Name
	sent := func(table, command string) string {
		return fmt.Sprintf("arion_redis_recent_unknown_commands{table=%q,command=%q} 2", table, command)
	}
	told(t, &now.Nodes[0].Server, sent(table, "ZADD"), sent("dropped", "LPUSH"), sent("", "SUBSCRIBE"))
	told(t, &now.Nodes[1].Server, sent(table, "ZADD"), sent(table, "SADD"))
	requireFindings(t, []string{
		"warning|table " + table + "|unsupported commands|ZADD (4), SADD (2);",
		"warning|Redis databases without a table|unsupported commands|SUBSCRIBE (2);",
	}, Findings(now, now))
}
