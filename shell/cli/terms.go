package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"
)

// Subject maps the standard terms for a task, such as "failover", to the relevant commands. The help command
// searches these terms only if its arguments do not name a command or a topic. A term may begin with the first
// word of a command name, as "group by" does, but must not consist of that word alone.
type Subject struct {
	Terms    []string // the manual page uses the first term
	Commands []string
	Page     string // path of the relevant manual page
}

// termSeparators removes separators, so that "hot spot", "hot-spot" and "hotspot" are the same term.
var termSeparators = strings.NewReplacer(" ", "", "-", "", "_", "")

func normalizeTerm(term string) string { return termSeparators.Replace(strings.ToLower(term)) }

// subjectOf returns the Subject that lists the given words as one of its terms. The plural of a term also
// matches. It returns nil if no Subject matches.
func subjectOf(words []string) *Subject {
	asked := normalizeTerm(strings.Join(words, " "))
	for i, subject := range Subjects {
		for _, term := range subject.Terms {
			ending, found := strings.CutPrefix(asked, normalizeTerm(term))
			if found && slices.Contains([]string{"", "s", "es"}, ending) {
				return &Subjects[i]
			}
		}
	}
	return nil
}

// groups returns the help's command groups, filtered to the subject's commands.
func (s *Subject) groups() []Group {
	groups := slices.Clone(Groups())
	for i, group := range groups {
		groups[i].Verbs = slices.DeleteFunc(slices.Clone(group.Verbs), func(v *Verb) bool {
			return !slices.Contains(s.Commands, v.Name())
		})
	}
	return groups
}

func (s *Subject) print(out io.Writer) {
	listVerbs(out, s.groups(), "")
	_, _ = fmt.Fprintf(out, "\nhelp COMMAND explains one. In the manual, see %s.\n", s.Page)
}

// Subjects lists the terms that the help command recognises.
var Subjects = []Subject{
	{
		Terms:    []string{"troubleshooting", "troubleshoot", "runbook"},
		Commands: []string{"doctor", "cluster status", "cluster events", "slow_log", "debug bundle"},
		Page:     "docs/operating/troubleshooting.md",
	},
	{
		Terms:    []string{"erasure", "GDPR", "right to be forgotten"},
		Commands: []string{"del", "multi_del_range", "compact start"},
		Page:     "docs/operating/erasure.md",
	},
	{
		Terms:    []string{"disaster recovery", "recovery", "corruption", "data loss"},
		Commands: []string{"doctor", "shard recover", "node replace", "backup restore", "table recall", "dup switch"},
		Page:     "docs/operating/recovery.md",
	},
	{
		Terms:    []string{"high availability", "HA", "failover", "quorum"},
		Commands: []string{"cluster status", "cluster metas", "node check_stop", "table replicas"},
		Page:     "docs/start/three-machines.md",
	},
	{
		Terms:    []string{"compare-and-swap", "compare-and-set", "CAS", "conditional write", "optimistic locking", "LWT"},
		Commands: []string{"compare_exchange", "check_and_set", "check_and_mutate", "update", "transaction"},
		Page:     "docs/guides/go.md",
	},
	{
		Terms:    []string{"isolation", "isolation level", "serializable", "ACID"},
		Commands: []string{"transaction", "transaction_outcome"},
		Page:     "docs/guides/transactions.md",
	},
	{
		Terms:    []string{"consistency", "consistency level", "linearizable"},
		Commands: []string{"get", "transaction"},
		Page:     "docs/start/concepts.md",
	},
	{
		Terms:    []string{"pagination", "paging", "cursor"},
		Commands: []string{"scan", "query", "more"},
		Page:     "docs/reference/shell.md",
	},
	{
		Terms:    []string{"secondary index", "GSI", "aggregation"},
		Commands: []string{"index create", "index list", "query", "select", "explain select"},
		Page:     "docs/guides/queries.md",
	},
	{
		Terms:    []string{"group by", "order by"},
		Commands: []string{"select", "query"},
		Page:     "docs/reference/queries.md",
	},
	{
		Terms:    []string{"SQL", "where", "delete from"},
		Commands: []string{"select", "update", "delete"},
		Page:     "docs/reference/queries.md",
	},
	{
		Terms:    []string{"strict mode", "strict"},
		Commands: []string{"update", "delete", "clear_data", "import", "bins import"},
		Page:     "docs/reference/shell.md",
	},
	{
		Terms:    []string{"upsert"},
		Commands: []string{"set", "multi_set"},
		Page:     "docs/start/concepts.md",
	},
	{
		Terms:    []string{"time to live", "expiry", "expiration"},
		Commands: []string{"ttl", "expire", "persist"},
		Page:     "docs/guides/data-modelling.md",
	},
	{
		Terms:    []string{"schema", "schema design"},
		Commands: []string{"table create", "table show", "index create"},
		Page:     "docs/guides/data-modelling.md",
	},
	{
		Terms:    []string{"change data capture", "CDC", "change feed", "stream", "consumer group"},
		Commands: []string{"changes", "group create", "group list"},
		Page:     "docs/guides/changes.md",
	},
	{
		Terms:    []string{"coordination", "lease", "leader election", "distributed lock"},
		Commands: []string{"lock", "session list", "session end"},
		Page:     "docs/guides/oxia.md",
	},
	{
		Terms:    []string{"migration"},
		Commands: []string{"import", "copy_redis", "copy_cluster", "copy_aerospike", "copy_oxia"},
		Page:     "docs/guides/moving-to-arion.md",
	},
	{
		Terms:    []string{"replication factor", "replication", "RF"},
		Commands: []string{"table replicas", "table create"},
		Page:     "docs/guides/tables.md",
	},
	{
		Terms:    []string{"balancing", "rebalance", "rebalancing", "sharding", "resharding"},
		Commands: []string{"shard list", "shard split", "cluster plan", "cluster level"},
		Page:     "docs/reference/cluster.md",
	},
	{
		Terms:    []string{"hardware", "hardware requirement", "sizing", "capacity", "capacity planning"},
		Commands: []string{"data_size", "node list", "node disk", "top"},
		Page:     "docs/operating/capacity.md",
	},
	{
		Terms:    []string{"availability zone", "zone", "multi-AZ", "rack", "network partition"},
		Commands: []string{"node list", "cluster status", "doctor"},
		Page:     "docs/operating/zones.md",
	},
	{
		Terms:    []string{"JBOD", "RAID"},
		Commands: []string{"node disk", "node add_disk", "node remove_disk"},
		Page:     "docs/operating/disks.md",
	},
	{
		Terms:    []string{"compaction", "tombstone", "defragment", "defrag", "vacuum"},
		Commands: []string{"compact start", "compact status"},
		Page:     "docs/reference/resources.md",
	},
	{
		Terms:    []string{"mutual TLS", "mTLS", "TLS", "SSL", "encryption", "encryption in transit", "certificate"},
		Commands: []string{"ctx add", "whoami"},
		Page:     "docs/operating/security.md",
	},
	{
		Terms:    []string{"authentication", "authorization", "access control", "RBAC", "ACL", "permission"},
		Commands: []string{"user passwd", "token create", "oidc set", "grant", "revoke", "role list", "can"},
		Page:     "docs/operating/users.md",
	},
	{
		Terms:    []string{"observability", "monitoring", "metric", "health check"},
		Commands: []string{"doctor", "top", "table rates", "cluster events"},
		Page:     "docs/operating/monitoring.md",
	},
	{
		Terms:    []string{"slow query", "slow queries"},
		Commands: []string{"hot_queries", "slow_log", "explain select"},
		Page:     "docs/operating/tuning.md",
	},
	{
		Terms:    []string{"latency", "throughput", "performance", "tuning"},
		Commands: []string{"top", "table rates", "slow_log"},
		Page:     "docs/operating/tuning.md",
	},
	{
		Terms:    []string{"hot key", "hot partition", "hot spot", "overload", "load shedding"},
		Commands: []string{"hot_keys", "hot_clients", "table rates", "shard split"},
		Page:     "docs/operating/overload.md",
	},
	{
		Terms:    []string{"throttle", "throttling", "rate limit", "rate limiting", "quota"},
		Commands: []string{"role quota", "envs set"},
		Page:     "docs/operating/overload.md",
	},
	{
		Terms:    []string{"rolling restart", "restart", "maintenance"},
		Commands: []string{"cluster restart", "node check_stop", "node drain", "node resume"},
		Page:     "docs/operating/restart.md",
	},
	{
		Terms:    []string{"rolling upgrade", "upgrade", "downgrade", "rollback"},
		Commands: []string{"cluster versions", "cluster restart", "cluster finalize"},
		Page:     "docs/operating/upgrading.md",
	},
	{
		Terms:    []string{"decommission", "scale in", "scale out", "scaling"},
		Commands: []string{"node list", "node drain", "node drain_status", "node forget"},
		Page:     "docs/operating/routine-work.md",
	},
	{
		Terms:    []string{"membership", "member"},
		Commands: []string{"cluster metas", "cluster add_meta", "cluster remove_meta", "node list"},
		Page:     "docs/operating/routine-work.md",
	},
	{
		Terms:    []string{"incremental backup", "snapshot"},
		Commands: []string{"backup create", "backup list", "backup restore", "backup verify"},
		Page:     "docs/operating/backup.md",
	},
	{
		Terms:    []string{"point-in-time recovery", "point-in-time restore", "PITR"},
		Commands: []string{"backup list", "backup restore"},
		Page:     "docs/operating/restore.md",
	},
	{
		Terms:    []string{"cross-region", "cross-region replication", "multi-region", "geo-replication", "active-active"},
		Commands: []string{"dup add", "dup ls", "dup switch"},
		Page:     "docs/operating/duplication.md",
	},
}
