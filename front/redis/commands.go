package redis

import (
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/load"
)

// command describes a Redis command that Arion supports. Its implementation is in one of the function fields
// "plan", "serve" and "compose". A command that sets "compose" may also set "plan".
type command struct {
	name  string // in lower case
	arity int    // argument count, including the name; a negative value -n means at least n
	// The command's keys are every step-th argument, from the first argument up to position last. A last of -1
	// means the final argument. Both fields are 0 if the command has no keys.
	last, step int
	op         load.Op // operation type for accounting; 0 if the command accesses no records
	traits     traits

	plan        planner
	compose     composer
	serve       func(s *session, args [][]byte)
	subcommands subcommands
	faults      map[object.Fault]string // overrides the default error messages for this command
	index       int                     // position in commands
}

type traits uint8

const (
	noAuth    traits = 1 << iota // allowed before authentication
	immediate                    // executed immediately, not queued, inside MULTI
	noMulti                      // not allowed inside MULTI
	light                        // see request.joins
	scripted                     // runs a script; the second argument is the number of keys
	byDigest                     // identifies the script by its digest
	noWrites                     // the script is read-only
)

func (c *command) is(t traits) bool    { return c.traits&t != 0 }
func (c *command) takes(args int) bool { return fitsArity(c.arity, args) }

// keys returns the arguments that are keys. args must match the command's arity. For a script with an invalid
// key count, it returns nil.
func (c *command) keys(args [][]byte) (keys [][]byte) {
	if c.is(scripted) {
		keys, _, _ = scriptArguments(args)
		return keys
	}
	for i := 1; c.step > 0 && i < len(args) && (c.last < 0 || i <= c.last); i += c.step {
		keys = append(keys, args[i])
	}
	return keys
}

func fitsArity(arity, args int) bool { return args == arity || arity < 0 && args >= -arity }

var (
	commands []*command
	byName   = map[string]*command{}

	// fingerprintCommand is the internal read that implements WATCH.
	fingerprintCommand = command{name: "watch", last: -1, step: 1, op: load.MultiGet, plan: planEach(object.Fingerprint)}
)

func findCommand(name []byte) *command {
	c, _ := option(byName, name)
	return c
}

// init builds the command table. A variable initialiser would cause an initialisation cycle, because the
// COMMAND handler refers to the table.
func init() {
	for _, group := range [][]*command{stringCommands(), hashCommands(), keyCommands(), sessionCommands(), scriptCommands()} {
		for _, c := range group {
			c.index, byName[c.name] = len(commands), c
			commands = append(commands, c)
		}
	}
}

// onKey describes a command whose first argument is its only key.
func onKey(name string, arity int, op load.Op, plan planner) *command {
	return &command{name: name, arity: arity, last: 1, step: 1, op: op, plan: plan}
}

// onKeys describes a command with any number of keys.
func onKeys(name string, step int, op load.Op, plan planner) *command {
	return &command{name: name, arity: -1 - step, last: -1, step: step, op: op, plan: plan}
}

func (c *command) with(t traits) *command {
	c.traits |= t
	return c
}

func (c *command) wording(f object.Fault, text string) *command {
	if c.faults == nil {
		c.faults = map[object.Fault]string{}
	}
	c.faults[f] = text
	return c
}

// Operation types for the commands on keys.
const (
	reads   = load.MultiGet
	swaps   = load.CheckAndSet // a write that also returns a stored value
	expires = load.MultiPut
)

const errInfinite = "ERR increment would produce NaN or Infinity"

func stringCommands() []*command {
	return []*command{
		onKey("get", 2, reads, simple(object.GetString, 0, nil)),
		onKey("strlen", 2, reads, simple(object.GetString, object.Lengths, replyLength)),
		onKey("getrange", 4, reads, planGetRange),
		onKey("substr", 4, reads, planGetRange),
		onKeys("mget", 1, reads, planEach(object.GetString)),
		onKey("set", -3, load.Put, planSet).with(light),
		onKey("setnx", 3, load.Put, simple(object.SetString, object.IfAbsent, nil)).with(light),
		onKey("setex", 4, load.Put, planSetEx(seconds)).with(light),
		onKey("psetex", 4, load.Put, planSetEx(millis)).with(light),
		onKeys("mset", 2, load.Put, planMSet),
		{name: "msetnx", arity: -3, last: -1, step: 2, op: load.Put, plan: planMSetNX, compose: composeMSetNX},
		onKey("getset", 3, swaps, simple(object.SetString, object.Return, nil)),
		onKey("getdel", 2, swaps, simple(object.TakeString, object.Remove, nil)),
		onKey("getex", -2, swaps, planGetEx),
		onKey("delex", -2, swaps, planDelEx).wording(object.WrongType, "ERR Key should be of string type if conditions are specified"),
		onKey("append", 3, load.Put, planAppend),
		onKey("setrange", 4, load.Put, planSetRange),
		onKey("incr", 2, load.Incr, planIncr(1)).with(light),
		onKey("decr", 2, load.Incr, planIncr(-1)).with(light),
		onKey("incrby", 3, load.Incr, planIncr(1)).with(light),
		onKey("decrby", 3, load.Incr, planIncr(-1)).with(light),
		onKey("incrbyfloat", 3, load.Incr, planIncrByFloat).wording(object.Overflow, errInfinite),
	}
}

func hashCommands() []*command {
	return []*command{
		onKey("hget", 3, reads, simple(object.GetFields, 0, replyOnly)),
		onKey("hmget", -3, reads, simple(object.GetFields, 0, nil)),
		onKey("hexists", 3, reads, simple(object.GetFields, object.Lengths, replyFound)),
		onKey("hstrlen", 3, reads, simple(object.GetFields, object.Lengths, replyLength)),
		onKey("hgetall", 2, reads, simple(object.AllFields, 0, replyMap)),
		onKey("hkeys", 2, reads, simple(object.AllFields, object.NoValues, nil)),
		onKey("hvals", 2, reads, simple(object.AllFields, object.NoNames, nil)),
		onKey("hlen", 2, load.SortKeyCount, simple(object.CountFields, 0, nil)),
		onKey("hrandfield", -2, reads, planHRandField),
		onKey("hscan", -3, load.Scan, planHScan),
		onKey("hset", -4, load.MultiPut, planHSet(nil)).with(light),
		onKey("hmset", -4, load.MultiPut, planHSet(replyOK)).with(light),
		onKey("hsetnx", 4, load.MultiPut, simple(object.SetFields, object.IfAbsent, replyMet)).with(light),
		onKey("hdel", -3, load.MultiRemove, simple(object.TakeFields, object.Remove|object.Lengths, replyFound)),
		onKey("hincrby", 4, load.Incr, planHIncrBy).with(light).wording(object.NotInteger, "ERR hash value is not an integer"),
		onKey("hincrbyfloat", 4, load.Incr, planHIncrByFloat).wording(object.NotFloat, "ERR hash value is not a float").wording(object.Overflow, errInfinite),
		onKey("hexpire", -6, expires, planHExpire(seconds)),
		onKey("hpexpire", -6, expires, planHExpire(millis)),
		onKey("hexpireat", -6, expires, planHExpire(unixSeconds)),
		onKey("hpexpireat", -6, expires, planHExpire(unixMillis)),
		onKey("hpersist", -5, expires, planHPersist),
		onKey("httl", -5, reads, planHTTL(seconds)),
		onKey("hpttl", -5, reads, planHTTL(millis)),
		onKey("hexpiretime", -5, reads, planHTTL(unixSeconds)),
		onKey("hpexpiretime", -5, reads, planHTTL(unixMillis)),
		onKey("hgetdel", -5, swaps, planHGetDel),
		onKey("hgetex", -5, swaps, planHGetEx),
		onKey("hsetex", -6, load.MultiPut, planHSetEx),
	}
}

func keyCommands() []*command {
	return []*command{
		onKeys("del", 1, load.Remove, planEach(object.Delete)),
		onKeys("unlink", 1, load.Remove, planEach(object.Delete)),
		onKeys("exists", 1, reads, planEach(object.TypeOf)),
		onKeys("touch", 1, reads, planEach(object.TypeOf)),
		{name: "rename", arity: 3, last: 2, step: 1, op: load.Txn, compose: composeRename},
		{name: "renamenx", arity: 3, last: 2, step: 1, op: load.Txn, compose: composeRenameNX},
		{name: "copy", arity: -3, last: 2, step: 1, op: load.Txn, compose: composeCopy},
		onKey("type", 2, reads, simple(object.TypeOf, 0, replyType)),
		onKey("expire", -3, expires, planExpire(seconds)),
		onKey("pexpire", -3, expires, planExpire(millis)),
		onKey("expireat", -3, expires, planExpire(unixSeconds)),
		onKey("pexpireat", -3, expires, planExpire(unixMillis)),
		onKey("persist", 2, expires, simple(object.Expire, object.Persist, nil)),
		onKey("ttl", 2, reads, planTTL(seconds)),
		onKey("pttl", 2, reads, planTTL(millis)),
		onKey("expiretime", 2, reads, planTTL(unixSeconds)),
		onKey("pexpiretime", 2, reads, planTTL(unixMillis)),
		onKey("restore", -4, load.MultiPut, planRestore).with(noMulti).wording(object.Changed, errBusyKey),
		// sent by MIGRATE on a Redis Cluster
		onKey("restore-asking", -4, load.MultiPut, planRestore).with(noMulti).wording(object.Changed, errBusyKey),
		(&command{name: "memory", arity: -2, traits: noMulti}).withSubcommands(memoryCommands),
		{name: "scan", arity: -2, op: load.Scan, traits: noMulti, serve: serveScan},
		{name: "keys", arity: 2, op: load.Scan, traits: noMulti, serve: serveKeys},
		{name: "dbsize", arity: 1, op: load.Scan, traits: noMulti, serve: serveDBSize},
		{name: "flushdb", arity: -1, op: load.MultiRemove, traits: noMulti, serve: serveFlushDB},
	}
}

func sessionCommands() []*command {
	return []*command{
		{name: "multi", arity: 1, traits: immediate, serve: serveMulti},
		{name: "exec", arity: 1, traits: immediate, serve: serveExec},
		{name: "discard", arity: 1, traits: immediate, serve: serveDiscard},
		{name: "watch", arity: -2, last: -1, step: 1, traits: immediate, serve: serveWatch},
		{name: "unwatch", arity: 1, serve: serveUnwatch},
		{name: "hello", arity: -1, traits: noAuth | noMulti, serve: serveHello},
		{name: "auth", arity: -2, traits: noAuth | noMulti, serve: serveAuth},
		{name: "quit", arity: -1, traits: noAuth | immediate, serve: serveQuit},
		{name: "reset", arity: 1, traits: noAuth | immediate, serve: serveReset},
		{name: "readonly", arity: 1, serve: serveReadsAt(true)},
		{name: "readwrite", arity: 1, serve: serveReadsAt(false)},
		{name: "select", arity: 2, traits: noMulti, serve: serveSelect},
		{name: "ping", arity: -1, serve: servePing},
		{name: "echo", arity: 2, serve: serveEcho},
		{name: "publish", arity: 3, serve: servePublish},
		{name: "role", arity: 1, serve: serveRole},
		{name: "time", arity: 1, serve: serveTime},
		(&command{name: "client", arity: -2}).withSubcommands(clientCommands),
		{name: "info", arity: -1, serve: serveInfo},
		(&command{name: "config", arity: -2}).withSubcommands(subcommands{"get": {-3, serveConfigGet}}),
		(&command{name: "command", arity: -1, serve: describeAll}).withSubcommands(commandCommands),
	}
}
