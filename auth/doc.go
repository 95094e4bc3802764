// Package auth says who a caller is and what he may do. It is pure: servers hand in the
// rules, which the catalog keeps, and ask; see docs/security.md.
//
//	certificate, token, password, address ─► Caller ─► Guard.May(caller, rights, table)
//
//	rights.go  what one may do, and the roles
//	rules.go   users with their grants: what the catalog keeps, and how it changes
//	role.go    custom roles: rights, privileges, address list, quota
//	pattern.go patterns of tables, and parts of a table
//	quota.go   rates; usage.go counts connections
//	guard.go   the one place that is asked
//	sweep.go   forgets users and addresses that have gone
//	calls.go   what each call, remote command and HTTP path needs
//	secret.go  passwords and tokens, of which only hashes are kept
//	cert/      certificates
//	oidc/      tokens of an OpenID Connect provider
//
// # For a front
//
// Begin with Guard.Connected, which knows a client by its certificate or address. Where the
// protocol carries a token or a password, go on with the Caller that Guard.Token,
// Guard.Password or Guard.Credential give. Put the Caller into gate.Request.Who; for what
// does not pass the gate, ask Guard.May.
//
// # How rights are decided
//
// A user has grants. Each gives a role on the tables that match a pattern, and optionally on only a
// part of them. Rights add up over all grants, and there are no deny rules. The cluster's servers
// and the user root bypass rights and quotas.
//
// A Caller records who was authenticated, not what that user may do. Rights are derived from the
// current Rules (standing.go), so a revoked grant or token also affects open connections. A changed
// password does not: connections that logged in with the old one keep their user.
package auth
