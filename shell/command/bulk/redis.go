package bulk

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/internal/plural"
	"github.com/arionkv/arion/kv/setting"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
	"github.com/arionkv/arion/shell/transfer"
	"github.com/arionkv/arion/shell/transfer/live"
	"github.com/arionkv/arion/shell/warn"
)

// RedisVerbs returns the command that copies data from Redis.
func RedisVerbs() []cli.Verb {
	return []cli.Verb{{
		Use:     "copy_redis <address>",
		Short:   "copy the strings and hashes of a running Redis, Valkey or Kvrocks server into the table, and verify them",
		Example: "copy_redis 10.0.0.5:6379\ncopy_redis 10.0.0.5:6379 --match 'session:*' --rate 20000 --cursor_file /tmp/redis.cursor",
		Min:     1, Max: 1, Flags: copyRedisFlags, Run: runCopyRedis,
		Copies: true, Changes: true, Model: cli.ModelRecords, Related: []string{"import", "copy_data"},
	}}
}

func copyRedisFlags(f *pflag.FlagSet) {
	f.Int("source_database", 0, "the database to copy")
	f.String("match", "", "copy only keys that match this SCAN pattern, such as 'user:*'")
	f.Bool("compare_only", false, "compare the table with the source without writing anything")
	f.Bool("remove_surplus", false,
		"delete keys from the table that are not in the source; with --match, only keys that match")
	f.Bool("keep_surplus", false, "with --compare_only: do not count keys that exist only in the table as differences")
	f.String("surplus_file", "", "write the names of all keys that exist only in the table to this file")
	f.Float64("rate", 0, "maximum records per second to read from the source; 0 = no limit")
	f.String("cursor_file", "", "file that records the progress; if it exists, the copy resumes from it")
	f.String("source_user", "", "user name for the source; default: the source's default user")
	f.String("source_password_file", "", "file that contains the password for the source")
	f.Bool("source_tls", false, "connect with TLS, and trust the system's certificates")
	f.String("source_ca", "", "connect with TLS, and trust the certificates in this file")
	f.String("source_tls_name", "", "TLS name in the source's certificates; default: each server's host name")
	f.String("source_cert", "", "file that contains a client certificate for the source")
	f.String("source_key", "", "file that contains the private key of --source_cert; default: the certificate file")
}

// runCopyRedis copies the keys of each source server, and then reads them all again to compare them with the
// table. Keys that cannot be copied or that differ do not stop the copy, but the command fails at the end.
func runCopyRedis(ctx context.Context, c *cli.Run) error {
	r := &redisCopy{Run: c, pace: c.Pace()}
	err := r.prepare(ctx)
	if err != nil {
		return err
	}
	copies := !c.FlagOn("compare_only") && !r.cursor.Copied
	if copies || c.FlagOn("dry_run") || c.FlagOn("remove_surplus") {
		plan := r.plan(copies)
		if err := r.planRemoval(ctx, &plan); err != nil {
			return cmp.Or(ctx.Err(), err)
		}
		if c.FlagOn("dry_run") {
			if plan.Notes, err = r.preview(ctx); err != nil {
				return cmp.Or(ctx.Err(), err)
			}
		}
		if allowed, err := c.Proceed(plan); !allowed {
			return err
		}
	}
	write := func(ctx context.Context, batch []transfer.Record) (map[int]error, error) {
		return writeRows(ctx, c, r.table, batch)
	}
	hashes, err := newHashWriter(ctx, c, r.table, true)
	if err != nil {
		return err
	}
	r.write = hashes.around(write)
	if copies {
		err = r.copyAll(ctx)
	}
	if err == nil {
		err = r.compareAll(ctx)
	}
	r.warnings = slices.Concat(r.warnings, hashes.warnings(), r.expiry.warnings())
	if err == nil {
		r.warnings = append(r.warnings, r.surplusWarnings()...)
		err = r.conclude()
	}
	if err == nil {
		return c.DoneWithWarnings(r.summary(), r.warnings)
	}
	c.PrintWarnings(r.warnings...)
	return cmp.Or(ctx.Err(), err)
}

// prepare parses the flags, loads the cursor file, and validates the source and the target table.
func (r *redisCopy) prepare(ctx context.Context) (err error) {
	if r.Session.Allow != nil {
		return cli.Usagef(
			"copy_redis needs to connect to other servers and read files, which this session does not allow")
	}
	if r.source, err = redisSource(r.Run); err != nil {
		return err
	}
	if r.table, _, err = r.Session.ExistingTable(ctx); err != nil {
		return err
	}
	if err := r.WrongModel(cli.ModelRecords, r.Session.ModelOf(ctx, r.table.Name()), cli.ExitFailed); err != nil {
		return err
	}
	if err := r.expiry.fitTo(ctx, r.Run, r.table); err != nil {
		return err
	}
	if r.expiry.defaultTTL > 0 && !r.expiry.keepsMarks && !r.FlagOn("compare_only") { // a table of Apache Pegasus
		return &cli.Refusal{
			Code: "DEFAULT_TTL", What: r.Verb + ": table " + cli.Quoted(r.table.Name()) + " has a default_ttl",
			Cause: "keys without an expiry would expire",
			Try:   "run envs del default_ttl, and set it again after the copy",
		}
	}
	if err := r.loadCursor(); err != nil {
		return err
	}
	if len(r.cursor.Servers) == 0 || r.cursor.Verified || r.FlagOn("compare_only") { // this run does not resume a copy
		r.cursor.TableNumber = 0
	}
	if err := r.KeepTable(ctx, r.table, &r.cursor.TableNumber); err != nil {
		return err
	}
	if err := r.checkSurplusFlags(); err != nil {
		return err
	}
	if err := r.survey(ctx); err != nil {
		return unreadableSource(ctx, r.Run, r.source.Address+" cannot be read", err, adviceOnSource(&r.source, err))
	}
	r.source.ClockAhead = clusterAhead(ctx, r.table)
	r.replaces, err = hasRecords(ctx, r.table)
	return err
}

func adviceOnSource(source *live.RedisSource, err error) string {
	switch text := err.Error(); {
	case strings.Contains(text, "NOAUTH") || strings.Contains(text, "WRONGPASS"):
		return "log in with --source_password_file and --source_user"
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return "use --source_ca for the CA certificates to trust, and --source_tls_name for the name in the source's " +
			"certificate"
	case source.TLS == nil && !strings.HasPrefix(text, "dial"):
		return "if the source needs TLS, use --source_tls or --source_ca; see help copy_redis"
	}
	return "help copy_redis"
}

// survey discovers the source's servers and counts their keys.
func (r *redisCopy) survey(ctx context.Context) (err error) {
	if r.servers, err = r.source.Servers(ctx); err != nil {
		return err
	}
	keys := map[int]int64{}
	for _, address := range r.servers {
		server, err := r.source.Open(ctx, address)
		if err != nil {
			return fmt.Errorf("%s: %w", address, err)
		}
		for database, n := range server.Keys() {
			keys[database] += n
		}
		r.runIDs = append(r.runIDs, server.RunID())
		server.Close()
	}
	r.keys = keys[r.source.Database]
	// still warn if the chosen database is empty, which may be a mistake
	chosen := r.Flags.Changed("source_database") && r.keys > 0
	for _, database := range slices.Sorted(maps.Keys(keys)) {
		if keys[database] > 0 && database != r.source.Database && !chosen {
			r.warnings = append(r.warnings, warn.KeysNotCopied.Newf("database %d has %s; --source_database %[1]d copies it",
				database, plural.Count(keys[database], "key")))
		}
	}
	return nil
}

func (r *redisCopy) plan(copies bool) cli.Plan {
	what := fmt.Sprintf("database %d of %s", r.source.Database, r.source.Address)
	p := cli.Plan{Act: "compare " + what + " with table " + cli.Quoted(r.table.Name()), Radius: plural.Count(len(r.servers), "server")}
	if r.keys > 0 {
		p.Radius += " with " + plural.Count(r.keys, "key") + " in total"
	}
	if copies {
		p.Act = "copy " + what + " into table " + cli.Quoted(r.table.Name())
	}
	if copies && r.replaces && len(r.cursor.Servers) == 0 {
		p.Object, p.Removes = r.table.Name(), "the table is not empty: each key of the source replaces all records under that hash key"
		r.warnings = append(r.warnings, warn.TargetNotEmpty.New(p.Removes))
	}
	return p
}

// conclude records the result of a copy that has run to completion. It returns an error if any keys differ or
// could not be copied.
func (r *redisCopy) conclude() error {
	verified := fmt.Sprintf("%s: %s verified", r.Verb, plural.Count(r.equal, "key"))
	if r.different.Total() > 0 {
		try := "stop all writes to the source, and copy again"
		if r.FlagOn("compare_only") {
			try = "if no client writes to the table yet, copy again without --compare_only and with a new --cursor_file"
		} else if r.cursor.Verified {
			try = "the cursor file belongs to a finished copy, so this run only compared the data; if no client writes to the table " +
				"yet, copy again with a new --cursor_file"
		} else if r.cursor.Copied, r.cursor.Servers = false, nil; r.saveCursor() != nil {
			try += "; delete the cursor file first"
		}
		if r.refused.Counts[tooLarge] > 0 {
			try = "raise the table's " + setting.MaxValueSize + " with envs set, and repeat the command"
		}
		what := fmt.Sprintf("%s, but verification failed for %d", verified, r.different.Total())
		if r.different.Counts[onlyInTable] > 0 {
			what = fmt.Sprintf("%s: the table differs from the source in %s", r.Verb, plural.Count(r.different.Total(), "key"))
			try += "; for keys that exist only in the table, --surplus_file lists them, --keep_surplus accepts them, and a " +
				"copy with --remove_surplus deletes them"
		}
		if r.left.Total() > 0 {
			r.warnings = append(r.warnings, warn.KeysNotCopied.New("left in the source: "+r.left.String()))
		}
		return &cli.Refusal{Code: "COPY_DIFFERS", Exit: cli.ExitFailed, Try: try, What: what, Cause: r.different.String()}
	}
	if r.FlagOn("compare_only") && r.equal+r.left.Total() == 0 {
		r.warnings = append(r.warnings, warn.KeysNotCopied.Newf(
			"nothing was compared, because no key was found in database %d of "+
				"the source; check --source_database and --match", r.source.Database))
	}
	r.cursor.Verified = r.cursor.Copied
	if !r.FlagOn("compare_only") {
		if err := r.saveCursor(); err != nil {
			return err
		}
	}
	if r.left.Total() > 0 {
		return &cli.Refusal{Code: "COPY_INCOMPLETE", Exit: cli.ExitFailed,
			What:  fmt.Sprintf("%s, but %d of the source's keys cannot be copied", verified, r.left.Total()),
			Cause: r.left.String(),
			Try:   "Arion supports only strings and hashes; move the other keys elsewhere, or exclude them with --match"}
	}
	return nil
}

func (r *redisCopy) summary() render.Summary {
	table := cli.Quoted(r.table.Name())
	verified := plural.Count(r.equal, "key") + " verified"
	fields := []render.Field{{Name: "copied", Value: r.written}, {Name: "verified", Value: r.equal}}
	switch n := r.surplus.Total(); {
	case r.FlagOn("remove_surplus"):
		verified += fmt.Sprintf(", %d removed", n)
		fields = append(fields, render.Field{Name: "removed", Value: n})
	case r.FlagOn("keep_surplus") || n > 0:
		verified = fmt.Sprintf("%s equal to the source, %d more kept", plural.Count(r.equal, "key"), n)
		fields = append(fields, render.Field{Name: "kept", Value: n})
	}
	text := fmt.Sprintf("%s copied to %s, %s", plural.Count(r.written, "record"), table, verified)
	if r.FlagOn("compare_only") {
		text = verified + " in " + table
	}
	return render.Summary{Text: text, Fields: fields}
}

// redisSource parses the flags that describe the source.
func redisSource(c *cli.Run) (s live.RedisSource, err error) {
	if err := c.RefuseEmpty("match", "cursor_file", "surplus_file", "source_user", "source_password_file", "source_ca", "source_cert", "source_key"); err != nil {
		return s, err
	}
	s = live.RedisSource{
		Address: c.Text(0), Database: c.FlagInt("source_database"), Match: c.FlagText("match"), Timeout: c.Session.Timeout,
	}
	if _, _, err := net.SplitHostPort(s.Address); err != nil || strings.ContainsAny(s.Address, "/@") {
		return s,
			cli.Usagef("specify the source as HOST:PORT, such as 10.0.0.5:6379; use flags for the password, database and TLS")
	}
	if s.User, s.Password, err = sourceLogin(c); err != nil {
		return s, err
	}
	s.TLS, err = redisTLS(c)
	return s, err
}

// redisTLS returns the TLS configuration for the source, or nil if no TLS flag is set.
func redisTLS(c *cli.Run) (*tls.Config, error) {
	cert, key := c.FlagText("source_cert"), c.FlagText("source_key")
	if !c.FlagOn("source_tls") && c.FlagText("source_ca")+c.FlagText("source_tls_name")+cert+key == "" {
		return nil, nil
	}
	config, err := sourceTLS(c)
	if err != nil || cert+key == "" {
		return config, err
	}
	pair, err := tls.LoadX509KeyPair(cert, cmp.Or(key, cert))
	if err != nil {
		return nil, cli.Usagef("--source_cert and --source_key: " + err.Error())
	}
	config.Certificates = []tls.Certificate{pair}
	return config, nil
}
