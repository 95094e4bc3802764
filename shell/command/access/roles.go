package access

import (
	"cmp"
	"context"
	"crypto/x509"
	"fmt"
	"net/netip"
	"strconv"
	"strings"

	"github.com/spf13/pflag"

	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/config"
	"github.com/arionkv/arion/shell/cli"
	"github.com/arionkv/arion/shell/render"
)

func showRoles(c *cli.Run, rules *acl.Rules) error {
	c.Columns("role", "rights", "privileges", "from", "quota")
	for _, name := range rules.RoleNames() {
		role, _ := rules.Role(name)
		c.Row(name, cli.OrNil(role.Rights.String()), cli.OrNil(commaList(role.Privileges)), cli.OrNil(commaList(role.From)), cli.OrNil(role.Quota.String()))
	}
	return c.Done(render.Summary{})
}

func commaList[T fmt.Stringer](all []T) string { return strings.Join(cli.Mapped(all, T.String), ", ") }

// networkArguments parses all arguments after the first as networks.
func networkArguments(c *cli.Run) (all []netip.Prefix, err error) {
	for _, text := range c.Texts(1) {
		p, err := acl.ParseNetwork(text)
		if err != nil {
			return nil, cli.Usagef(err.Error())
		}
		all = append(all, p)
	}
	return all, nil
}

func runRoleFrom(ctx context.Context, c *cli.Run) error {
	from, err := networkArguments(c)
	if err != nil {
		return err
	}
	return changeRules(ctx, c, fmt.Sprintf("allow the role %s from %s", c.Text(0), cmp.Or(commaList(from), "everywhere")),
		acl.Change{Do: acl.DoRoleFrom, Role: c.Text(0), From: from})
}

func quotaFlags(f *pflag.FlagSet) {
	f.String("reads", "", "maximum read requests per second")
	f.String("writes", "", "maximum write requests per second")
	f.String("bytes", "", "maximum bytes read and written per second, such as 65536 or 10MB")
	f.String("connections", "", "maximum concurrent connections")
}

// runQuota changes only the limits whose flags are given. In acl.QuotaChange, nil keeps a limit and 0 removes
// it. The flags are strings with an empty default so that an omitted flag can be distinguished from 0.
func runQuota(ctx context.Context, c *cli.Run) (err error) {
	limit := func(flag string) *uint32 {
		text := c.FlagText(flag)
		if text == "" {
			return nil
		}
		if size, bad := config.ParseSize(text); flag == "bytes" && bad == nil {
			text = strconv.FormatInt(int64(size), 10)
		}
		n, bad := strconv.ParseUint(text, 10, 31)
		if bad != nil {
			err = cli.Usagef(fmt.Sprintf("--%s %s is not a valid limit; use a number from 0 to 2147483647", flag, text))
		}
		return new(uint32(n))
	}
	q := acl.QuotaChange{Reads: limit("reads"), Writes: limit("writes"), Bytes: limit("bytes"), Connections: limit("connections")}
	if q == (acl.QuotaChange{}) {
		err = cli.Usagef("no limit was given; use --reads, --writes, --bytes or --connections")
	}
	if err != nil {
		return err
	}
	return changeRules(ctx, c, "change the quota of the role "+c.Text(0), acl.Change{Do: acl.DoQuota, Role: c.Text(0), Quota: q})
}

func providerFlags(f *pflag.FlagSet) {
	f.String("user_claim", "sub", "token claim that contains the user name")
	f.String("groups_claim", "groups", "token claim that lists the user's groups")
	f.String("authority", "", "file:PATH of the issuer's CA certificate, if it is not in the servers' system trust store")
}

// runSetProvider sets the cluster's OpenID Connect provider, replacing any previous provider. The content of
// the --authority file is stored with the access rules, so the servers do not need the file.
func runSetProvider(ctx context.Context, c *cli.Run) error {
	authority, err := c.FlagBytes("authority")
	if err != nil {
		return err
	}
	if len(authority) > 0 && !x509.NewCertPool().AppendCertsFromPEM(authority) {
		return cli.Usagef("--authority does not contain a certificate; specify a PEM file as file:PATH")
	}
	return changeRules(ctx, c, "accept tokens from "+c.Text(0), acl.Change{Do: acl.DoProvider, OIDC: acl.Provider{
		Issuer: c.Text(0), Audience: c.Text(1), Authority: string(authority),
		UserClaim: c.FlagText("user_claim"), GroupsClaim: c.FlagText("groups_claim"),
	}})
}

// runDropProvider removes the OpenID Connect provider by setting it to the zero value.
func runDropProvider(ctx context.Context, c *cli.Run) error {
	return changeRules(ctx, c, "stop accepting OpenID Connect tokens", acl.Change{Do: acl.DoProvider})
}

func showProvider(c *cli.Run, rules *acl.Rules) error {
	c.Columns("issuer", "audience", "user_claim", "groups_claim")
	if p := rules.OIDC; p.Issuer != "" {
		c.Row(p.Issuer, p.Audience, p.UserClaim, p.GroupsClaim)
	}
	return c.Done(render.Summary{})
}
