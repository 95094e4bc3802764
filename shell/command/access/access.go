package access

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

// UserVerbs returns the commands that manage users, their credentials and their roles.
func UserVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use:     "grant <user> <role> [tables]",
			Short:   "grant a role to a user on one table, on all tables with a prefix (shop*), or on everything (*)",
			Example: "grant shop writer orders --dry-run\ngrant ada reader 'temp*' --part 'eu:*' --dry-run\ngrant olga operator --dry-run",
			Min:     2, Max: 3, Run: runGrant(acl.DoGrant, "grant"), Flags: partFlag, Changes: true, Related: []string{"role list", "user list", "revoke"},
		}, {
			Use: "revoke <user> <role> [tables]", Short: "revoke a role from a user; specify the same tables as in the grant",
			Example: "revoke shop writer orders --dry-run\nrevoke olga operator --dry-run",
			Min:     2, Max: 3, Run: runGrant(acl.DoRevoke, "revoke"), Flags: partFlag, Changes: true, Related: []string{"user list"},
		}, {
			Use: "user list", Short: "list the users, their grants and how they authenticate",
			Example: "user list\nuser list -o json",
			Run:     onRules(showUsers), Related: []string{"grant", "role list"},
		}, {
			Use: "user passwd <user>", Short: "set a user's password, which is read from a prompt, a pipe or ARION_NEW_PASSWORD",
			Example: "user passwd ada --dry-run\nuser passwd ada --dry-run -o json",
			Min:     1, Max: 1, Run: runPassword, Changes: true, Related: []string{"token create"},
		}, {
			Use: "token create <user>", Aliases: []string{"user token"},
			Short:   "create a token for a user; the token is shown only once",
			Example: "token create shop --dry-run\ntoken create shop --dry-run -o json",
			Min:     1, Max: 1, Run: runToken, Changes: true, Related: []string{"token list", "token drop"},
		}, {
			Use: "token list", Short: "list the token ids of each user, oldest first",
			Example: "token list\ntoken list -o json",
			Run:     onRules(showTokens),
		}, {
			Use: "token drop <user> [id]", Aliases: []string{"user drop_tokens"},
			Short:   "revoke one or all of a user's tokens; this also affects open connections",
			Example: "token drop shop --dry-run\ntoken drop shop 5e3a91c0 --dry-run",
			Min:     1, Max: 2, Run: runDropTokens, Changes: true,
		}, {
			Use:     "user from <user> [network]...",
			Short:   "treat unauthenticated clients from these networks as this user; omit the networks to turn this off",
			Example: "user from shop 10.1.0.0/16 --dry-run\nuser from shop --dry-run",
			Min:     1, Max: cli.Unlimited, Run: runFrom, Changes: true,
		}, {
			Use: "user drop <user>", Short: "remove a user, including the user's grants, tokens, networks and password",
			Example: "user drop shop --dry-run\nuser drop shop --dry-run -o json",
			Min:     1, Max: 1, Run: runDropUser, Changes: true,
		},
	}
}

// RoleVerbs returns the commands that manage roles and the OpenID Connect provider, and that check a user's
// rights.
func RoleVerbs() []cli.Verb {
	return []cli.Verb{
		{
			Use: "role list", Short: "list the roles and their rights",
			Example: "role list\nrole list -o json",
			Run:     onRules(showRoles), Related: []string{"grant", "role set"},
		}, {
			Use: "role set <role> <rights>", Short: "create or change a role; separate the rights with commas",
			Example: "role set auditor read,list --dry-run\nrole set auditor list --dry-run",
			Min:     2, Max: 2, Run: runSetRole, Changes: true,
		}, {
			Use:     "role quota <role>",
			Short:   "set a role's request limits, which apply per user and per server; 0 removes a limit",
			Example: "role quota auditor --reads 1000 --connections 20 --dry-run\nrole quota auditor --reads 0 --dry-run",
			Min:     1, Max: 1, Flags: quotaFlags, Run: runQuota, Changes: true, Related: []string{"role list"},
		}, {
			Use:     "role from <role> [network]...",
			Short:   "restrict a role to clients from these networks; omit the networks to remove the restriction",
			Example: "role from auditor 10.1.0.0/16 10.2.0.7 --dry-run\nrole from auditor --dry-run",
			Min:     1, Max: cli.Unlimited, Run: runRoleFrom, Changes: true, Related: []string{"role list"},
		}, {
			Use: "role drop <role>", Short: "remove a role that is not granted to any user",
			Example: "role drop auditor --dry-run\nrole drop auditor --dry-run -o json",
			Min:     1, Max: 1, Run: runDropRole, Changes: true,
		}, {
			Use:     "oidc set <issuer> <audience>",
			Short:   "accept tokens from an OpenID Connect provider; grant roles to oidc:USER and group:GROUP",
			Example: "oidc set https://id.example.com arion --dry-run\noidc set https://id.example.com arion --user_claim email --dry-run",
			Min:     2, Max: 2, Flags: providerFlags, Run: runSetProvider, Changes: true, Related: []string{"oidc show", "grant"},
		}, {
			Use: "oidc show", Short: "show the OpenID Connect provider whose tokens are accepted",
			Example: "oidc show\noidc show -o json",
			Run:     onRules(showProvider),
		}, {
			Use: "oidc drop", Short: "stop accepting tokens from the OpenID Connect provider",
			Example: "oidc drop --dry-run\noidc drop --dry-run -o json",
			Run:     runDropProvider, Changes: true,
		}, {
			Use: "can <user> <right> [table]", Short: "check whether a user has a right on a table or on the cluster",
			Example: "can ada read temp\ncan ada do READ on temp --part eu:7\ncan olga control",
			Min:     2, Max: 5, Flags: partFlag, Run: runCan, Related: []string{"whoami"},
		}, {
			Use: "whoami", Short: "show the user that this shell is logged in as",
			Example: "whoami\nwhoami -o json",
			Run:     cli.Inspect(runWhoami), Related: []string{"can"},
		},
	}
}

// changeAccess changes the access rules by calling apply. It calls apply only after the plan is approved, so
// a dry run neither prompts for a password nor generates a token.
func changeAccess(ctx context.Context, c *cli.Run, p cli.Plan, change acl.Change, apply func(*admin.Admin) (render.Summary, error)) error {
	return c.Change(ctx, p.Fixed, func(_ context.Context, a *admin.Admin) error {
		// Ignore the callback's context, which could expire while the user is typing a password.
		var notes []string
		_ = c.Brief(ctx, func(ctx context.Context) error { notes = changeNotes(ctx, a, change); return nil })
		summary, err := apply(a)
		if err != nil {
			return err
		}
		return c.DoneWithNotes(summary, notes)
	})
}

func summaryOK() render.Summary { return render.Summary{Text: "OK", Local: true} }

// changeRules is like changeAccess, but for a change that involves no password or token. The string parameter is
// the description of the change that the plan shows to the user.
func changeRules(ctx context.Context, c *cli.Run, act string, change acl.Change) error {
	return changeAccess(ctx, c, cli.Plan{Act: act}, change, func(a *admin.Admin) (render.Summary, error) { return summaryOK(), a.ChangeAccess(ctx, change) })
}

func partFlag(f *pflag.FlagSet) {
	f.String("part", "", "only this hash key, set or key, depending on the table's model; a trailing * matches a prefix")
}

// runGrant returns the run function of the grant or revoke command. The "do" parameter is the kind of
// acl.Change, and "word" is the verb that describes the change to the user. If the user gives no table pattern,
// the role applies to all tables.
func runGrant(do, word string) func(context.Context, *cli.Run) error {
	return func(ctx context.Context, c *cli.Run) error {
		g := acl.Granted{Role: c.Text(1), Tables: c.Optional(2, "*"), Part: c.FlagText("part")}
		switch {
		case len(c.Args) == 3:
		case c.Flags.Changed("table") && do == acl.DoRevoke:
			onAll, err := isGranted(ctx, c, g)
			if err != nil {
				return err
			}
			if onAll {
				return cli.Usagef("the role is granted on all tables, so it cannot be revoked only on " +
					cli.Quoted(c.TableInUse()) + "; omit --table to revoke it on all tables")
			}
			g.Tables = c.TableInUse()
		case c.Flags.Changed("table"):
			g.Tables = c.TableInUse()
		case do == acl.DoGrant && c.TableIsFromProgramFlag():
			return cli.Usagef("--table before the command does not restrict a grant; " +
				"name the table after the role, or write '*' for all tables")
		}
		if g.Part == "" && c.Flags.Changed("part") {
			return cli.Usagef("--part is empty; omit the flag to cover whole tables")
		}
		return changeRules(ctx, c, fmt.Sprintf("%s %s the role %s", word, c.Text(0), g),
			acl.Change{Do: do, User: c.Text(0), Role: g.Role, Tables: g.Tables, Part: g.Part})
	}
}

// isGranted reports whether the user named by the command's first argument has the grant g.
func isGranted(ctx context.Context, c *cli.Run, g acl.Granted) (found bool, err error) {
	err = c.Administer(ctx, func(ctx context.Context, a *admin.Admin) error {
		rules, err := a.Rules(ctx)
		if err != nil {
			return err
		}
		user, known := rules.Users[c.Text(0)]
		found = known && slices.Contains(user.Grants, g)
		return nil
	})
	return found, err
}

func runDropUser(ctx context.Context, c *cli.Run) error {
	return changeRules(ctx, c, "drop the user "+c.Text(0), acl.Change{Do: acl.DoDropUser, User: c.Text(0)})
}

func runSetRole(ctx context.Context, c *cli.Run) error {
	rights, err := acl.ParseRights(c.Text(1))
	if err != nil {
		return cli.Usagef(err.Error())
	}
	return changeRules(ctx, c, fmt.Sprintf("give the role %s the rights %s", c.Text(0), rights), acl.Change{Do: acl.DoSetRole, Role: c.Text(0), Rights: rights})
}

func runDropRole(ctx context.Context, c *cli.Run) error {
	return changeRules(ctx, c, "remove the role "+c.Text(0), acl.Change{Do: acl.DoDropRole, Role: c.Text(0)})
}

// runFrom sets the list of networks that are trusted for a user, replacing the previous list. An unauthenticated
// client from one of these networks is treated as that user. This supports client libraries that cannot
// authenticate.
func runFrom(ctx context.Context, c *cli.Run) error {
	from, err := networkArguments(c)
	if err != nil {
		return err
	}
	return changeRules(ctx, c, fmt.Sprintf("treat unauthenticated clients from %v as the user %s", from, c.Text(0)),
		acl.Change{Do: acl.DoFrom, User: c.Text(0), From: from})
}

// passwordEnv is the environment variable in which scripts pass a new password. An argument would be visible
// to every user of the machine.
const passwordEnv = "ARION_NEW_PASSWORD"

// runPassword sets a user's password. Only the password's hash is sent to the servers.
func runPassword(ctx context.Context, c *cli.Run) error {
	change := acl.Change{Do: acl.DoPassword, User: c.Text(0)}
	return changeAccess(ctx, c, cli.Plan{Act: "set the password of " + change.User}, change, func(a *admin.Admin) (render.Summary, error) {
		password, err := newPassword(c)
		if err != nil {
			return render.Summary{}, cli.Usagef(err.Error())
		}
		return summaryOK(), a.SetPassword(ctx, change.User, password)
	})
}

// runToken creates a token and prints it. The servers store only its hash, so the token cannot be shown
// again.
func runToken(ctx context.Context, c *cli.Run) error {
	change := acl.Change{Do: acl.DoAddToken, User: c.Text(0)}
	return changeAccess(ctx, c, cli.Plan{Act: "create a token for " + change.User}, change,
		func(a *admin.Admin) (render.Summary, error) {
			token, err := a.CreateToken(ctx, change.User)
			return cli.SummaryWith(token, "token", token), err
		})
}

func showTokens(c *cli.Run, rules *acl.Rules) error {
	c.Columns("user", "id")
	for _, name := range slices.Sorted(maps.Keys(rules.Users)) {
		for _, id := range rules.Users[name].Tokens { // oldest first
			c.Row(name, id)
		}
	}
	return c.Done(render.Summary{})
}

// runDropTokens drops one or all of a user's tokens. The servers treat an empty id as "all", so an empty
// argument, which may come from an unset variable, is rejected.
func runDropTokens(ctx context.Context, c *cli.Run) error {
	if c.Optional(1, "all") == "" {
		return cli.Usagef("the token id is empty; omit it to drop all of the user's tokens")
	}
	return changeRules(ctx, c, fmt.Sprintf("drop %s of the tokens of %s", c.Optional(1, "all"), c.Text(0)),
		acl.Change{Do: acl.DoDropTokens, User: c.Text(0), Token: c.Optional(1, "")})
}

// onRules returns the run function of a verb that shows a part of the access rules.
func onRules(show func(*cli.Run, *acl.Rules) error) func(context.Context, *cli.Run) error {
	return cli.Inspect(func(ctx context.Context, c *cli.Run, a *admin.Admin) error {
		rules, err := a.Rules(ctx)
		if err != nil {
			return err
		}
		return show(c, rules)
	})
}

func showUsers(c *cli.Run, rules *acl.Rules) error {
	c.Columns("user", "grants", "from", "password", "tokens")
	for _, name := range slices.Sorted(maps.Keys(rules.Users)) {
		u := rules.Users[name]
		c.Row(name, commaList(u.Grants), cli.OrNil(commaList(u.From)), u.Password != "", len(u.Tokens))
	}
	return c.Done(render.Summary{})
}

// parseCanArguments parses the arguments of the can command, which are either USER RIGHT [TABLE] or USER do RIGHT [on
// TABLE].
func parseCanArguments(c *cli.Run) (right, table string, ok bool) {
	if c.Text(1) != "do" {
		return c.Text(1), c.Optional(2, ""), len(c.Args) <= 3
	}
	return c.Optional(2, ""), c.Optional(4, ""), len(c.Args) == 3 || len(c.Args) == 5 && c.Text(3) == "on"
}

// runCan checks whether a user has a right. It fetches the access rules from the meta servers and evaluates
// them locally.
func runCan(ctx context.Context, c *cli.Run) error {
	right, table, ok := parseCanArguments(c)
	if !ok {
		return cli.Usagef("invalid arguments; use `can USER RIGHT [TABLE]` or `can USER do RIGHT [on TABLE]`")
	}
	want, err := acl.ParseRights(right)
	if err != nil {
		return cli.Usagef(err.Error())
	}
	return cli.Inspect(func(ctx context.Context, c *cli.Run, a *admin.Admin) error {
		rules, err := a.Rules(ctx)
		if err != nil {
			return err
		}
		if rules.May(c.Text(0), want, table, c.FlagText("part")) {
			return c.Done(cli.SummaryWith("yes", "allowed", true))
		}
		return answerWithoutGrant(ctx, c, a)
	})(ctx, c)
}

// answerWithoutGrant answers `can` for a user who has not been granted the right. An unsecured cluster lets anonymous
// clients do everything. For a named user, the grants still decide, so that they can be tested in advance.
func answerWithoutGrant(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	me, err := a.WhoAmI(ctx)
	switch {
	case err != nil:
		return err
	case me.Checked:
	case c.Text(0) == acl.Anonymous:
		return c.Done(cli.SummaryWith("yes (this cluster does not check rights)", "allowed", true))
	default:
		c.Say("this cluster does not check rights yet, so anybody can do everything until it is secured")
	}
	return c.Negative("NOT_ALLOWED", cli.SummaryWith("no", "allowed", false))
}

// runWhoami shows the user that the servers have authenticated this shell as.
func runWhoami(ctx context.Context, c *cli.Run, a *admin.Admin) error {
	me, err := a.WhoAmI(ctx)
	if err != nil {
		return err
	}
	note := ""
	if !me.Checked {
		note = " (this cluster does not check rights)"
	}
	return c.Done(render.Summary{Text: cmp.Or(me.User, acl.Anonymous) + note,
		Fields: []render.Field{{Name: "user", Value: me.User}, {Name: "rights_asked", Value: me.Checked}}})
}

func newPassword(c *cli.Run) (password string, err error) {
	password = os.Getenv(passwordEnv)
	ask := c.Session.Secret
	if ask == nil {
		ask = c.Session.More
	}
	if password == "" && ask != nil {
		if password, err = ask("new password for " + c.Text(0) + ": "); err != nil && !errors.Is(err, io.EOF) {
			return "", err
		}
	}
	if password == "" && c.Session.Secret == nil && c.Session.Stdin != nil {
		line := bufio.NewScanner(c.Session.Stdin)
		line.Scan()
		password = line.Text()
	}
	if password == "" {
		return "", errors.New("no password was given; pipe it to standard input, or set " + passwordEnv)
	}
	return password, nil
}
