package command

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/auth"
	"github.com/arionkv/arion/client/admin"
	"github.com/arionkv/arion/shell/render"
)

func runRoles(ctx context.Context, c *verbRun) error {
	return c.rules(ctx, func(rules *auth.Rules) error {
		c.columns("role", "rights", "privileges", "from", "quota")
		for _, name := range rules.RoleNames() {
			role, _ := rules.Role(name)
			c.row(name, orNil(role.Rights.String()), orNil(commaList(role.Privileges)), orNil(commaList(role.From)), orNil(role.Quota.String()))
		}
		return c.done(render.Summary{})
	})
}

func commaList[T fmt.Stringer](all []T) string { return strings.Join(mapped(all, T.String), ", ") }

// networks are the arguments behind the first.
func (c *verbRun) networks() (all []netip.Prefix, err error) {
	for _, text := range c.texts(1) {
		p, err := auth.ParseNetwork(text)
		if err != nil {
			return nil, usagef(err.Error())
		}
		all = append(all, p)
	}
	return all, nil
}

func runRoleFrom(ctx context.Context, c *verbRun) error {
	from, err := c.networks()
	if err != nil {
		return err
	}
	return c.changeRules(ctx, fmt.Sprintf("let the role %s count from %s", c.text(0), cmp.Or(commaList(from), "everywhere")),
		auth.Change{Do: auth.DoRoleFrom, Role: c.text(0), From: from})
}

func quotaFlags(f *pflag.FlagSet) {
	f.String("reads", "", "read requests a second")
	f.String("writes", "", "write requests a second")
	f.String("bytes", "", "bytes a second, read and written")
	f.String("connections", "", "connections at once")
}

// runQuota changes only the limits that are named. In auth.QuotaChange nil keeps a limit and 0
// lifts it, which is why the flags are strings with an empty default.
func runQuota(ctx context.Context, c *verbRun) (err error) {
	limit := func(flag string) *uint32 {
		text := c.flagText(flag)
		if text == "" {
			return nil
		}
		n, bad := strconv.ParseUint(text, 10, 31)
		if bad != nil {
			err = usagef(fmt.Sprintf("--%s %s is no limit; say a number from 0 to 2147483647", flag, text))
		}
		return new(uint32(n))
	}
	q := auth.QuotaChange{Reads: limit("reads"), Writes: limit("writes"), Bytes: limit("bytes"), Connections: limit("connections")}
	if q == (auth.QuotaChange{}) {
		err = usagef("no limit is given; say --reads, --writes, --bytes or --connections")
	}
	if err != nil {
		return err
	}
	return c.changeRules(ctx, "change the quota of the role "+c.text(0), auth.Change{Do: auth.DoQuota, Role: c.text(0), Quota: q})
}

func providerFlags(f *pflag.FlagSet) {
	f.String("user_claim", "sub", "the claim that names the user")
	f.String("groups_claim", "groups", "the claim that lists the user's groups")
	f.String("authority", "", "file:PATH with the certificate to trust for the issuer, if the servers' systems lack it")
}

// runSetProvider replaces the cluster's one OpenID Connect provider. The content of --authority is
// stored with the rules, so the servers need no such file.
func runSetProvider(ctx context.Context, c *verbRun) error {
	authority, err := c.flagBytes("authority")
	if err != nil {
		return err
	}
	if len(authority) > 0 && !x509.NewCertPool().AppendCertsFromPEM(authority) {
		return usagef("--authority holds no certificate; say file:PATH of a PEM file")
	}
	return c.changeRules(ctx, "accept the tokens of "+c.text(0), auth.Change{Do: auth.DoProvider, OIDC: auth.Provider{
		Issuer: c.text(0), Audience: c.text(1), Authority: string(authority),
		UserClaim: c.flagText("user_claim"), GroupsClaim: c.flagText("groups_claim"),
	}})
}

// runDropProvider sets the zero provider, which means none.
func runDropProvider(ctx context.Context, c *verbRun) error {
	return c.changeRules(ctx, "accept no provider's tokens", auth.Change{Do: auth.DoProvider})
}

func runProvider(ctx context.Context, c *verbRun) error {
	return c.rules(ctx, func(rules *auth.Rules) error {
		c.columns("issuer", "audience", "user_claim", "groups_claim")
		if p := rules.OIDC; p.Issuer != "" {
			c.row(p.Issuer, p.Audience, p.UserClaim, p.GroupsClaim)
		}
		return c.done(render.Summary{})
	})
}

// rulesWait is how long completion waits for the names of users and roles.
const rulesWait = 300 * time.Millisecond

// knownRules are empty for a caller who may not see them. They are asked for only when a name is to be
// completed, since each question is a line in the audit log.
func (s *Session) knownRules() *auth.Rules {
	ctx, cancel := context.WithTimeout(context.Background(), rulesWait)
	defer cancel()
	a, err := admin.Open(ctx, s.Metas, s.options(s.Proof)...)
	if err != nil {
		return new(auth.Rules)
	}
	defer a.Close()
	text, _ := s.cluster(a).MetaCommand(ctx, "access.show") // completion has nobody to tell
	rules, _ := auth.ParseRules(text)
	return rules
}
