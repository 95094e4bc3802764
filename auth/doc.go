// Package auth authenticates the callers of a server and checks their rights. Servers hand in the
// rules, which the catalog keeps, and ask; see docs/operating/security.md.
//
//	certificate, token, password, address ─► Caller ─► Guard.May(caller, rights, table)
//
//	acl/       users, roles and grants: what the catalog keeps, and how it changes
//	needs/     what each call, remote command and HTTP path requires
//	quota/     rate limits of users
//	secrets/   passwords and tokens, of which only hashes are kept
//	kerberos/  tickets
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
// A Caller records who was authenticated, not what that user may do. Rights are derived from the
// current Rules (standing.go), so a revoked grant or token also affects open connections. A changed
// password does not: connections that logged in with the old one keep their user.
package auth
