package command

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/render"
)

// Users, roles and grants form one document, auth.Rules, which the meta servers keep. A verb that
// changes it sends a single auth.Change, and the servers validate and apply that. Two
// administrators therefore never overwrite each other's unrelated changes. A verb that shows
// something fetches the whole document.
//
// New passwords and tokens never leave the shell; only their hashes are sent.

// userVerbs say who the users are and which roles they have.
func userVerbs() []verb {
	return []verb{
		{
			use: "grant <user> <role> [tables]", short: "give a user a role, on a table, on those whose names begin so, or on everything",
			example: "grant shop writer orders --dry-run\ngrant ada reader 'temp*' --part 'eu:*' --dry-run\ngrant olga operator --dry-run",
			min:     2, max: 3, run: runGrant(auth.DoGrant, "grant"), flags: partFlag, changes: true, related: []string{"role list", "user list", "revoke"},
		}, {
			use: "revoke <user> <role> [tables]", short: "take a role back; tables as they were granted",
			example: "revoke shop writer orders --dry-run\nrevoke olga operator --dry-run",
			min:     2, max: 3, run: runGrant(auth.DoRevoke, "revoke"), flags: partFlag, changes: true, related: []string{"user list"},
		}, {
			use: "user list", short: "list the users with their grants, and how they prove themselves",
			example: "user list\nuser list -o json",
			run:     runUsers, related: []string{"grant", "role list"},
		}, {
			use: "user passwd <user>", short: "set a password; it is asked for, piped in, or taken from ARION_NEW_PASSWORD",
			example: "user passwd ada --dry-run\nuser passwd ada --dry-run -o json",
			min:     1, max: 1, run: runPassword, changes: true, related: []string{"token create"},
		}, {
			use: "token create <user>", aliases: []string{"user token"}, short: "make a token and show it, once",
			example: "token create shop --dry-run\ntoken create shop --dry-run -o json",
			min:     1, max: 1, run: runToken, changes: true, related: []string{"token list", "token drop"},
		}, {
			use: "token list", short: "list the ids of the tokens, the oldest of a user first",
			example: "token list\ntoken list -o json",
			run:     runTokens,
		}, {
			use: "token drop <user> [id]", aliases: []string{"user drop_tokens"}, short: "make a token worthless, or all of a user, also on open connections",
			example: "token drop shop --dry-run\ntoken drop shop 5e3a91c0 --dry-run",
			min:     1, max: 2, run: runDropTokens, changes: true,
		}, {
			use: "user from <user> [network]...", short: "say from which networks clients that can prove nothing are this user; none: from nowhere",
			example: "user from shop 10.1.0.0/16 --dry-run\nuser from shop --dry-run",
			min:     1, max: unlimited, run: runFrom, changes: true,
		}, {
			use: "user drop <user>", short: "take everything from a user: grants, password, tokens, networks",
			example: "user drop shop --dry-run\nuser drop shop --dry-run -o json",
			min:     1, max: 1, run: runDropUser, changes: true,
		},
	}
}

// roleVerbs say what roles allow, which provider may hand them out, and what comes of it.
func roleVerbs() []verb {
	return []verb{
		{
			use: "role list", short: "list the roles and their rights",
			example: "role list\nrole list -o json",
			run:     runRoles, related: []string{"grant", "role set"},
		}, {
			use: "role set <role> <rights>", short: "make or change a role; rights are separated by commas",
			example: "role set auditor read,list --dry-run\nrole set auditor list --dry-run",
			min:     2, max: 2, run: runSetRole, changes: true,
		}, {
			use: "role quota <role>", short: "limit what each user of a role takes of each server; 0 lifts a limit",
			example: "role quota auditor --reads 1000 --connections 20 --dry-run\nrole quota auditor --reads 0 --dry-run",
			min:     1, max: 1, flags: quotaFlags, run: runQuota, changes: true, related: []string{"role list"},
		}, {
			use: "role from <role> [network]...", short: "let a role count only for callers in these networks; none: everywhere",
			example: "role from auditor 10.1.0.0/16 10.2.0.7 --dry-run\nrole from auditor --dry-run",
			min:     1, max: unlimited, run: runRoleFrom, changes: true, related: []string{"role list"},
		}, {
			use: "role drop <role>", short: "remove a role that nobody has",
			example: "role drop auditor --dry-run\nrole drop auditor --dry-run -o json",
			min:     1, max: 1, run: runDropRole, changes: true,
		}, {
			use: "oidc set <issuer> <audience>", short: "accept the tokens of an OpenID Connect provider; grant to oidc:USER and group:GROUP",
			example: "oidc set https://id.example.com arion --dry-run\noidc set https://id.example.com arion --user_claim email --dry-run",
			min:     2, max: 2, flags: providerFlags, run: runSetProvider, changes: true, related: []string{"oidc show", "grant"},
		}, {
			use: "oidc show", short: "show whose tokens are accepted",
			example: "oidc show\noidc show -o json",
			run:     runProvider,
		}, {
			use: "oidc drop", short: "accept the provider's tokens no more",
			example: "oidc drop --dry-run\noidc drop --dry-run -o json",
			run:     runDropProvider, changes: true,
		}, {
			use: "can <user> <right> [table]", short: "say whether a user has a right on a table, or on the cluster",
			example: "can ada read temp\ncan ada do READ on temp --part eu:7\ncan olga control",
			min:     2, max: 5, flags: partFlag, run: runCan, related: []string{"whoami"},
		}, {
			use: "whoami", short: "show as whom the cluster sees this shell",
			example: "whoami\nwhoami -o json",
			run:     runWhoami, related: []string{"can"},
		},
	}
}

// changeAccess applies a change to the access rules. made builds the change only after the plan is
// approved, so a dry run neither asks for a password nor generates a token. summary ends the result
// after a success.
func (c *verbRun) changeAccess(ctx context.Context, p plan, made func() (auth.Change, error), summary func() render.Summary) error {
	return c.change(ctx, p.fixed, func(_ context.Context, a *admin.Admin) error {
		// The context of this step is not used: it would expire while a password is typed.
		change, err := made()
		if err != nil {
			return usagef(err.Error())
		}
		warnings := c.doubts(ctx, a, change)
		if _, err := c.meta(ctx, "access.change", change.Text()); err != nil {
			return err
		}
		return c.doneWithWarnings(summary(), warnings)
	})
}

func summaryOK() render.Summary { return render.Summary{Text: "OK", Local: true} }

// changeRules is changeAccess for a change that involves no secret. act describes it in the plan.
func (c *verbRun) changeRules(ctx context.Context, act string, change auth.Change) error {
	return c.changeAccess(ctx, plan{act: act}, func() (auth.Change, error) { return change, nil }, summaryOK)
}

func partFlag(f *pflag.FlagSet) {
	f.String("part", "", "only this hash key, set or key, by the table's model; a star at the end makes it a prefix")
}

// runGrant makes the run function of grant or revoke. do is the kind of auth.Change, and word its
// name in the plan. Without a pattern of tables, the role applies to everything.
func runGrant(do, word string) func(context.Context, *verbRun) error {
	return func(ctx context.Context, c *verbRun) error {
		g := auth.Granted{Role: c.text(1), Tables: c.optional(2, "*"), Part: c.flagText("part")}
		if g.Part == "" && c.flags.Changed("part") {
			return usagef("--part is empty; for whole tables, leave the flag out")
		}
		return c.changeRules(ctx, fmt.Sprintf("%s %s the role %s", word, c.text(0), g),
			auth.Change{Do: do, User: c.text(0), Role: g.Role, Tables: g.Tables, Part: g.Part})
	}
}

func runDropUser(ctx context.Context, c *verbRun) error {
	return c.changeRules(ctx, "drop the user "+c.text(0), auth.Change{Do: auth.DoDropUser, User: c.text(0)})
}

func runSetRole(ctx context.Context, c *verbRun) error {
	rights, err := auth.ParseRights(c.text(1))
	if err != nil {
		return usagef(err.Error())
	}
	return c.changeRules(ctx, fmt.Sprintf("let the role %s mean %s", c.text(0), rights), auth.Change{Do: auth.DoSetRole, Role: c.text(0), Rights: rights})
}

func runDropRole(ctx context.Context, c *verbRun) error {
	return c.changeRules(ctx, "remove the role "+c.text(0), auth.Change{Do: auth.DoDropRole, Role: c.text(0)})
}

// runFrom replaces the networks whose unauthenticated clients are treated as the user. It exists
// for client libraries that cannot authenticate.
func runFrom(ctx context.Context, c *verbRun) error {
	from, err := c.networks()
	if err != nil {
		return err
	}
	return c.changeRules(ctx, fmt.Sprintf("take clients that prove nothing from %v for %s", from, c.text(0)),
		auth.Change{Do: auth.DoFrom, User: c.text(0), From: from})
}

// passwordEnv names the variable that scripts hand a password over in: arguments are seen by
// everybody on the machine.
const passwordEnv = "ARION_NEW_PASSWORD"

// runPassword hashes the new password locally and sends only the hash.
func runPassword(ctx context.Context, c *verbRun) error {
	made := func() (auth.Change, error) {
		password := os.Getenv(passwordEnv)
		ask := c.session.Secret
		if ask == nil {
			ask = c.session.More
		}
		if password == "" && ask != nil {
			var err error
			if password, err = ask("new password of " + c.text(0) + ": "); err != nil && !errors.Is(err, io.EOF) {
				return auth.Change{}, err
			}
		}
		if password == "" && c.session.Secret == nil && c.session.Stdin != nil {
			line := bufio.NewScanner(c.session.Stdin)
			line.Scan()
			password = line.Text()
		}
		if password == "" {
			return auth.Change{}, errors.New("no password is given; pipe it in, or set " + passwordEnv)
		}
		hash, err := auth.HashPassword(password)
		return auth.Change{Do: auth.DoPassword, User: c.text(0), Hash: hash}, err
	}
	return c.changeAccess(ctx, plan{act: "set the password of " + c.text(0)}, made, summaryOK)
}

// runToken generates a token locally and sends only its hash, which is why the token can be shown
// just once.
func runToken(ctx context.Context, c *verbRun) error {
	var token string
	made := func() (auth.Change, error) {
		secret, hash, err := auth.NewToken()
		token = secret
		return auth.Change{Do: auth.DoAddToken, User: c.text(0), Hash: hash}, err
	}
	return c.changeAccess(ctx, plan{act: "make a token for " + c.text(0)}, made, func() render.Summary {
		return render.Summary{Text: token, Fields: []render.Field{{Name: "token", Value: token}}}
	})
}

func runTokens(ctx context.Context, c *verbRun) error {
	return c.rules(ctx, func(rules *auth.Rules) error {
		c.columns("user", "id")
		for _, name := range slices.Sorted(maps.Keys(rules.Users)) {
			for _, id := range rules.Users[name].Tokens { // the oldest first
				c.row(name, id)
			}
		}
		return c.done(render.Summary{})
	})
}

// runDropTokens drops one token or all. An empty id means "all" to the servers, so one that is
// given but empty, as from an unset variable, is refused.
func runDropTokens(ctx context.Context, c *verbRun) error {
	if c.optional(1, "all") == "" {
		return usagef("the id is empty; to drop all tokens of the user, give none")
	}
	return c.changeRules(ctx, fmt.Sprintf("drop %s of the tokens of %s", c.optional(1, "all"), c.text(0)),
		auth.Change{Do: auth.DoDropTokens, User: c.text(0), Token: c.optional(1, "")})
}

// rules fetches the access rules and passes them to f. Rules with unknown fields are an error,
// since ignoring a field could give a wrong answer about somebody's rights.
func (c *verbRun) rules(ctx context.Context, f func(*auth.Rules) error) error {
	text, err := c.meta(ctx, "access.show")
	if err != nil {
		return err
	}
	rules, err := auth.ParseRules(text)
	if err != nil {
		return fmt.Errorf("the rules are not understood, is this shell older than the servers? %w", err)
	}
	return f(rules)
}

func runUsers(ctx context.Context, c *verbRun) error {
	return c.rules(ctx, func(rules *auth.Rules) error {
		c.columns("user", "grants", "from", "password", "tokens")
		for _, name := range slices.Sorted(maps.Keys(rules.Users)) {
			u := rules.Users[name]
			c.row(name, commaList(u.Grants), orNil(commaList(u.From)), u.Password != "", len(u.Tokens))
		}
		return c.done(render.Summary{})
	})
}

// question reads the arguments of can, in either form.
func (c *verbRun) question() (right, table string, ok bool) {
	if c.text(1) != "do" {
		return c.text(1), c.optional(2, ""), len(c.args) <= 3
	}
	return c.optional(2, ""), c.optional(4, ""), len(c.args) == 3 || len(c.args) == 5 && c.text(3) == "on"
}

// runCan evaluates the question in the shell, on a copy of the rules fetched from the meta servers.
func runCan(ctx context.Context, c *verbRun) error {
	right, table, ok := c.question()
	if !ok {
		return usagef("that is no question; say `can USER RIGHT [TABLE]` or `can USER do RIGHT [on TABLE]`")
	}
	want, err := auth.ParseRights(right)
	if err != nil {
		return usagef(err.Error())
	}
	return c.rules(ctx, func(rules *auth.Rules) error {
		s := render.Summary{Text: "yes", Fields: []render.Field{{Name: "allowed", Value: true}}}
		if !rules.May(c.text(0), want, table, c.flagText("part")) {
			s.Text, s.Fields[0].Value = "no", false
			return c.negative("NOT_ALLOWED", s)
		}
		return c.done(s)
	})
}

// runWhoami asks the servers, because the identity may come from a certificate, a token, a password
// or the client's network, and only they know which one counted.
func runWhoami(ctx context.Context, c *verbRun) error {
	text, err := c.meta(ctx, "whoami")
	if err != nil {
		return err
	}
	var me struct {
		User  string
		Asked bool
	}
	if err := json.Unmarshal([]byte(text), &me); err != nil {
		return fmt.Errorf("whoami: %w", err)
	}
	note := ""
	if !me.Asked {
		note = " (this cluster does not check rights)"
	}
	return c.done(render.Summary{Text: cmp.Or(me.User, auth.Anonymous) + note,
		Fields: []render.Field{{Name: "user", Value: me.User}, {Name: "rights_asked", Value: me.Asked}}})
}
