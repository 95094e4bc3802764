package main

import (
	"fmt"
	"path/filepath"
	"time"

	"github.com/spf13/cobra"

	"github.com/arionkv/arion/auth/cert"
)

// usualDays is how long a certificate is valid unless --days says otherwise.
const usualDays = 730

// newCert returns the commands that issue certificates. They work on files alone and belong on the
// machine that keeps the CA's private key, which should be none of the servers. Below --dir, each
// certificate has a directory that is handed to its owner as a whole:
//
//	nodes/NAME    for a server
//	clients/NAME  for a person or a program
func newCert() *cobra.Command {
	var dir string
	cmd := &cobra.Command{
		Use:   "cert",
		Short: "Create a cluster's certificates; see docs/operating/security.md",
		Example: "  arion cert init\n  arion cert node n1 10.0.0.1 n1.example.org\n  arion cert client root\n" +
			"  arion cert show certs/nodes/n1",
	}
	cmd.PersistentFlags().StringVar(&dir, "dir", "certs",
		"directory of the certificate authority; do not store it on the servers")
	cmd.AddCommand(
		&cobra.Command{
			Use: "init", Short: "Create the certificate authority, which signs all other certificates", Args: cobra.NoArgs,
			RunE: func(c *cobra.Command, _ []string) error {
				if err := cert.Init(dir); err != nil {
					return err
				}
				_, _ = fmt.Fprintf(c.OutOrStdout(), "%s is the certificate authority's key: anyone who has it can issue a "+
					"certificate for any user or server. Back it up, and do not store it on the servers.\n",
					filepath.Join(dir, cert.AuthorityKeyFile))
				return nil
			},
		},
		newIssue(&dir, "node NAME [HOST...]",
			"Create or renew a server certificate; curl and browsers verify its host names and IP addresses", true),
		newIssue(&dir, "client NAME",
			"Create or renew a certificate for a user or program; the name root has all permissions", false),
		&cobra.Command{
			Use: "show DIR...", Short: "Show the names and expiry dates of certificates", Args: cobra.MinimumNArgs(1),
			RunE: showCerts,
		},
	)
	return cmd
}

// newIssue returns `arion cert node` or `arion cert client`. dir points to the parent's flag, which
// has no value yet. Issuing under an existing name replaces the files; the former certificate is
// not revoked by that.
func newIssue(dir *string, use, short string, node bool) *cobra.Command {
	var days int
	args, below, role := cobra.ExactArgs(1), "clients", "client"
	if node {
		args, below, role = cobra.MinimumNArgs(1), "nodes", "node"
	}
	cmd := &cobra.Command{
		Use: use, Short: short, Args: args,
		RunE: func(c *cobra.Command, words []string) error {
			authority, err := cert.OpenAuthority(*dir)
			if err != nil {
				return err
			}
			to := filepath.Join(*dir, below, words[0])
			r := cert.Request{Name: words[0], Node: node, Hosts: words[1:], End: time.Now().AddDate(0, 0, days)}
			_, noFormer := cert.Open(to)
			if err := authority.Issue(to, r); err != nil {
				return err
			}
			fmt.Fprintf(c.OutOrStdout(), "%s: %s %s\n", to, role, words[0])
			if r.End.After(authority.End()) {
				c.PrintErrf("warning: the certificate is valid only until %s, when its CA expires; for a later date, %s\n",
					authority.End().Format(time.RFC3339), cert.ReplaceAdvice)
			}
			if noFormer == nil {
				_, _ = fmt.Fprintln(c.ErrOrStderr(),
					"this replaces the existing certificate; copies of the old one stay valid until they expire")
			}
			return nil
		},
	}
	cmd.Flags().IntVar(&days, "days", usualDays, "validity period of the certificate in days")
	return cmd
}

// showCerts prints the role and name of each certificate, and the earliest expiry in its chain. It loads them
// as a server or client would, and stops at the first directory that cannot be used.
func showCerts(c *cobra.Command, dirs []string) error {
	for _, dir := range dirs {
		store, err := cert.Open(dir)
		if err != nil {
			return err
		}
		role := "client"
		if store.Self().Node {
			role = "node"
		}
		first := store.ChainEnd()
		_, _ = fmt.Fprintf(c.OutOrStdout(), "%s: %s %s, until %s\n", dir, role, store.Self().Name,
			first.End.Format(time.RFC3339))
		if first.Role == cert.RoleIssuer {
			c.PrintErrf("%s: that is when its CA %q expires; for a later date, %s\n", dir, first.Name, cert.ReplaceAdvice)
		}
	}
	return nil
}
