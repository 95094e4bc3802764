package redis

import (
	"bytes"
	"context"
	"fmt"
	"slices"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/front/redis/script"
	"github.com/arionkv/arion/idl/redis/resp"
	"github.com/arionkv/arion/kv/object"
	"github.com/arionkv/arion/replica/gate"
)

const (
	errNoScript       = "NOSCRIPT No matching script. Please use EVAL."
	errReadOnlyScript = "ERR Write commands are not allowed from read-only scripts."
)

func scriptCommands() []*command {
	eval := func(name string, t traits) *command {
		c := &command{name: name, arity: -3, traits: scripted | t}
		c.serve = func(s *session, args [][]byte) { s.serveJob(c, args) }
		return c
	}
	return []*command{
		eval("eval", 0), eval("evalsha", byDigest), eval("eval_ro", noWrites), eval("evalsha_ro", byDigest|noWrites),
		(&command{name: "script", arity: -2}).withSubcommands(subcommands{
			"load":   {3, withScriptRight(serveScriptLoad)},
			"exists": {-3, withScriptRight(serveScriptExists)},
			"flush":  {-2, withScriptRight(serveScriptFlush)},
			// Redis accepts SCRIPT KILL only after a script has run for five seconds. In Arion, the script's time
			// limit has stopped it by then.
			"kill": {2, func(s *session, _ [][]byte) { s.out.Error("NOTBUSY No scripts in execution right now.") }},
			"help": {2, serveScriptHelp},
		}),
	}
}

// eval is one invocation of a script.
type eval struct {
	s          *session
	script     *script.Script
	keys, args [][]byte
	readOnly   bool
	err        string // the error reply if the script cannot run

	// unsupported is the error reply to the last command in this run that Arion rejected but Redis might have
	// executed.
	unsupported []byte
	// unknown lists the unsupported commands that the script called in its last run.
	unknown []string
	// ended is the limit error that aborted the last run, or nil.
	ended error
}

// scriptArguments splits the arguments of EVAL or a related command into keys and other arguments.
func scriptArguments(args [][]byte) (keys, others [][]byte, err string) {
	switch n, ok := object.ParseInteger(args[2]); {
	case !ok:
		return nil, nil, errInteger
	case n < 0:
		return nil, nil, "ERR Number of keys can't be negative"
	case n > int64(len(args)-3):
		return nil, nil, "ERR Number of keys can't be greater than number of args"
	default:
		return args[3 : 3+n], args[3+n:], ""
	}
}

func (s *session) newEval(c *command, args [][]byte) *eval {
	e, cache := &eval{s: s}, &s.front.scripts
	if e.keys, e.args, e.err = scriptArguments(args); e.err != "" {
		return e
	}
	var err error
	switch {
	case c.is(byDigest):
		ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
		defer cancel()
		e.script = cache.find(ctx, string(bytes.ToLower(args[1])))
	case !s.relayed.IsZero():
		e.script, err = cache.add(&cache.relayed, args[1])
	default:
		e.script, err = cache.add(&cache.evaluated, args[1])
	}
	switch {
	case err != nil:
		e.err = "ERR " + err.Error()
	case e.script == nil:
		e.err = errNoScript
	default:
		e.readOnly = c.is(noWrites) || e.script.ReadOnly
	}
	return e
}

// run executes the script on the views of its keys, and writes its reply. As in Redis, if the script itself
// raises an error, its earlier writes are kept. They are rolled back if the script fails because of a limit
// or restriction that Redis does not have.
func (e *eval) run(vs views, w *resp.Writer) {
	if e.err != "" {
		w.Error(e.err)
		return
	}
	restore := vs.save()
	e.unsupported, e.unknown = nil, nil
	reply, err := e.script.Run(script.Call{
		Keys: e.keys, Args: e.args, V3: w.V3, Allows: e.allows, MaxDuration: e.s.front.o.Router.TxnTimeout(),
		Command: func(args [][]byte, v3 bool) ([]byte, error) {
			w := resp.Writer{V3: v3}
			err := e.command(vs, args, &w)
			return w.Buf, err
		},
	})
	e.ended = err
	if err != nil || e.unsupported != nil && bytes.HasPrefix(reply, e.unsupported) {
		restore()
	}
	if w.Buf = append(w.Buf, reply...); err != nil {
		w.Error(errorReply(err))
	}
}

// command executes a command that the script invoked with redis.call, and writes the reply to w.
func (e *eval) command(vs views, args [][]byte, w *resp.Writer) error {
	refuse := func(format string, subject []byte) {
		w.Error(fmt.Sprintf(format, quoted(subject)))
		e.unsupported = bytes.TrimSpace(w.Buf)
	}
	switch c := findCommand(args[0]); {
	case c == nil:
		e.rememberUnknown(reportedName(args[0]))
		refuse("ERR Unknown Redis command called from script: '%s' is not supported by Arion", args[0])
	case !c.takes(len(args)):
		w.Error("ERR Wrong number of args calling Redis command from script")
	case e.readOnly && c.name == "publish":
		w.Error(errReadOnlyScript)
	case c.name == "time" || c.name == "ping" || c.name == "echo" || c.name == "publish":
		own := session{front: e.s.front, out: *w}
		c.serve(&own, args)
		*w = own.out
	case c.plan == nil && c.compose == nil || c.is(noMulti):
		if c.op != 0 { // Redis allows all commands on keys in scripts
			e.rememberUnknown(reportedName(args[0]) + " in a script")
		}
		refuse("ERR This Redis command is not allowed from script: '%s'", args[0])
	case e.readOnly && c.op.Write():
		w.Error(errReadOnlyScript)
	default:
		for _, key := range c.keys(args) {
			if vs.of(key) == nil {
				refuse("ERR Script attempted to access the key '%s', which is not among its KEYS", key)
				return nil
			}
		}
		return vs.execute(e.s, c, args, w)
	}
	return nil
}

// allows implements redis.acl_check_cmd.
func (e *eval) allows(args [][]byte) []byte {
	var w resp.Writer
	switch c := findCommand(args[0]); {
	case c == nil:
		w.Error("ERR Invalid command passed to redis.acl_check_cmd()")
	case !c.takes(len(args)):
		w.Error("ERR Wrong number of args for redis.acl_check_cmd()")
	default: // a script needs read access to every key that it uses
		parts, err := e.s.guard.Parts(e.s.who, acl.Read|gate.RightsFor(c.op), e.s.selected.Name)
		writeBool(&w, !slices.ContainsFunc(c.keys(args), func(key []byte) bool { return err != nil || !parts.Has(key) }))
	}
	return w.Buf
}

// scriptRefusal writes an audit log entry and returns the error reply for a user who is not allowed to run
// scripts. The first argument describes the tables on which the right is missing. The second is the table
// pattern for the grant command that the reply suggests.
func (s *session) scriptRefusal(where, tables string) string {
	s.guard.Audit(s.who, auth.Event{Remote: s.peer, Call: "script on " + where, Err: acl.ErrRefused})
	return fmt.Sprintf("NOPERM the user %[1]s lacks the right %[2]v on %[3]s; to grant it, run `role set scripts "+
		"%[2]v` and `grant %[1]s scripts %[4]s`",
		s.guard.Name(s.who), acl.Script, where, tables)
}

// withScriptRight wraps a SCRIPT subcommand with a rights check. All tables share one script cache, so the
// script right on any table is sufficient.
func withScriptRight(serve func(context.Context, *session, [][]byte)) func(*session, [][]byte) {
	return func(s *session, args [][]byte) {
		if !s.guard.MayAnywhere(s.who, acl.Script) {
			s.out.Error(s.scriptRefusal("any table", "TABLE"))
			return
		}
		ctx, cancel := context.WithTimeout(context.Background(), askTimeout)
		defer cancel()
		serve(ctx, s, args[2:])
	}
}

func serveScriptLoad(_ context.Context, s *session, args [][]byte) {
	cache := &s.front.scripts
	if loaded, err := cache.add(&cache.loaded, args[0]); err != nil {
		s.out.Error("ERR " + err.Error())
	} else {
		s.out.String(loaded.Digest)
	}
}

func serveScriptExists(ctx context.Context, s *session, digests [][]byte) {
	s.out.Array(len(digests))
	for _, digest := range digests {
		writeBool(&s.out, s.front.scripts.find(ctx, string(bytes.ToLower(digest))) != nil)
	}
}

func serveScriptFlush(ctx context.Context, s *session, args [][]byte) {
	if len(args) > 1 || len(args) == 1 && !is(args[0], "sync") && !is(args[0], "async") {
		s.out.Error("ERR SCRIPT FLUSH only support SYNC|ASYNC option")
		return
	}
	s.front.scripts.flush(ctx)
	s.out.OK()
}

func serveScriptHelp(s *session, _ [][]byte) {
	lines := []string{
		"SCRIPT LOAD source: compiles a script and returns its digest, which EVALSHA accepts on any server.",
		"SCRIPT EXISTS digest [digest ...]: reports for each digest whether any server has the script.",
		"SCRIPT FLUSH [SYNC|ASYNC]: removes all scripts from all servers.",
		"SCRIPT KILL: always returns NOTBUSY, because a script that runs too long is stopped automatically.",
	}
	s.out.Array(len(lines))
	for _, line := range lines {
		s.out.Status(line)
	}
}
