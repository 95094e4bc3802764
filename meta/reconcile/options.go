package reconcile

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/arionkv/arion/meta/catalog"
)

// Knobs are the cluster settings that operators may change at run time.
type Knobs struct {
	RepairDelay   time.Duration // a node silent for longer is replaced
	CopiesPerNode int           // replicas being copied to or from a node at once
	Copies        int           // the same in the whole cluster, 0 = as many as it can bear
	BalanceMoves  int           // of those, how many for balance, 0 = an eighth
	ShardSize     int64         // bytes beyond which a shard splits, 0 = never
	ShardWrites   int64         // writes a second for which one splits while processors idle, 0 = never
	ShardsPerNode int           // beyond which requests for more are refused, 0 = what each node reports
	HideContents  bool          // the web console shows no records
}

// DefaultKnobs are in force where the catalog says nothing; the delay comes from the configuration.
func DefaultKnobs(repairDelay time.Duration) Knobs {
	return Knobs{RepairDelay: repairDelay, CopiesPerNode: 4, ShardSize: 16 << 30, ShardWrites: 10000}
}

// Option describes one cluster setting. The catalog stores every setting as a non-negative int64;
// parse and text convert that from and to what operators type, and use and value write and read the
// matching field of Knobs.
type Option struct {
	Name, Help string
	parse      func(string) (int64, error)
	text       func(int64) string
	use        func(*Knobs, int64)
	value      func(Knobs) int64
}

// maxDelay is the longest accepted repair delay. Anything longer is taken for a typing error.
const maxDelay = 100 * 24 * time.Hour

var options = map[string]Option{
	"replica_repair_delay": {
		Help:  "how long a node may be down before its replicas are rebuilt on other nodes, such as 5m",
		parse: parseDelay, text: func(v int64) string { return time.Duration(v).String() },
		use:   func(k *Knobs, v int64) { k.RepairDelay = time.Duration(v) },
		value: func(k Knobs) int64 { return int64(k.RepairDelay) },
	},
	"copies_per_node": number("maximum number of replicas copied to or from one node concurrently", 1, 1000, 1,
		func(k *Knobs) *int { return &k.CopiesPerNode }),
	"copies": number("maximum number of replicas copied concurrently in the whole cluster", 1, 1000, 1,
		func(k *Knobs) *int { return &k.Copies }),
	"balance_moves": number("maximum number of replicas moved concurrently for balancing", 1, 1000, 1,
		func(k *Knobs) *int { return &k.BalanceMoves }),
	"hide_contents": {
		Help:  "if on, the web console does not show or change records, for any user",
		parse: parseSwitch, text: func(v int64) string { return switchWords[min(v, 1)] },
		use: func(k *Knobs, v int64) { k.HideContents = v != 0 },
		value: func(k Knobs) int64 {
			if k.HideContents {
				return 1
			}
			return 0
		},
	},
	"shard_size": number("size in gigabytes above which a shard is split automatically; 0 = never", 0, 1e9, 1<<30,
		func(k *Knobs) *int64 { return &k.ShardSize }),
	"shard_writes": number("writes per second at which a shard is split automatically, as long as there are "+
		"processors without a busy shard; 0 = never split because of load", 0, 1e9, 1,
		func(k *Knobs) *int64 { return &k.ShardWrites }),
	"shards_per_node": number("maximum number of shards per node, above which new tables and replicas are rejected; "+
		"0 = derived from the node's memory and file descriptors", 0, 1e9, 1,
		func(k *Knobs) *int { return &k.ShardsPerNode }),
}

// number returns a setting that operators write as a number from least to most, and that is stored
// multiplied by unit.
func number[T int | int64](help string, least, most, unit int64, field func(*Knobs) *T) Option {
	return Option{
		Help: help,
		parse: func(text string) (int64, error) {
			n, err := strconv.ParseInt(text, 10, 64)
			if err != nil || n < least || n > most {
				return 0, fmt.Errorf("%q is not a number from %d to %d", text, least, most)
			}
			return n * unit, nil
		},
		text:  func(v int64) string { return strconv.FormatInt(v/unit, 10) },
		use:   func(k *Knobs, v int64) { *field(k) = T(v) },
		value: func(k Knobs) int64 { return int64(*field(&k)) },
	}
}

var switchWords = []string{"off", "on"}

func parseSwitch(text string) (int64, error) {
	if i := slices.Index(switchWords, text); i >= 0 {
		return int64(i), nil
	}
	return 0, fmt.Errorf("%q is neither on nor off", text)
}

func parseDelay(text string) (int64, error) {
	d, err := time.ParseDuration(text)
	if err != nil || d < time.Second || d > maxDelay {
		return 0, fmt.Errorf("%q is not a duration from 1s to %s", text, maxDelay)
	}
	return int64(d), nil
}

// AllOptions lists the settings by name.
func AllOptions() []Option {
	var out []Option
	for _, name := range slices.Sorted(maps.Keys(options)) {
		o := options[name]
		o.Name = name
		out = append(out, o)
	}
	return out
}

// SetOption makes the command that sets a setting; the value "default" takes an earlier one back.
func SetOption(name, value string) (*catalog.SetOption, error) {
	o, known := options[name]
	if !known {
		return nil, fmt.Errorf("there is no setting %q", name)
	}
	if value == "default" {
		return &catalog.SetOption{Name: name, Value: -1}, nil
	}
	v, err := o.parse(value)
	return &catalog.SetOption{Name: name, Value: v}, err
}

// OptionText is the value that a command sets, as an operator writes it.
func OptionText(c *catalog.SetOption) string {
	if o, known := options[c.Name]; known && c.Value >= 0 {
		return o.text(c.Value)
	}
	return "default"
}

// Text is the value of a setting that is in force.
func (o Option) Text(k Knobs) string { return o.text(o.value(k)) }

// fewestCopies is the lower bound of the default for Knobs.Copies. In a small cluster CopiesPerNode
// is the effective limit.
const fewestCopies = 16

// With returns k with the catalog's overrides applied and the automatic limits computed from the
// size of the cluster. Overrides that this build does not know are ignored.
func (k Knobs) With(s *catalog.State) Knobs {
	for name, v := range s.Settings.Options {
		if o, known := options[name]; known {
			o.use(&k, v)
		}
	}
	if k.Copies == 0 {
		// A copy occupies two nodes, so in a large cluster this leaves at least half of them
		// undisturbed.
		k.Copies = max(fewestCopies, len(s.Nodes())/4)
	}
	if k.BalanceMoves == 0 {
		k.BalanceMoves = max(1, k.Copies/8)
	}
	return k
}
