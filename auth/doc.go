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
package auth
