// Package acl defines the users, roles and grants that the catalog stores, and the changes that can be made
// to them. It has no side effects, and is used by both clients and servers.
//
// # How rights are decided
//
// A user has a list of grants. Each grant gives the user a role on the tables that match a pattern,
// optionally restricted to a part of each table. A user's rights are the union of all grants; there are no
// deny rules. The cluster's servers and the user root bypass rights and quotas.
package acl
