// Package acl has the users, roles and grants that the catalog keeps, and the changes to them. It
// is pure, and serves clients and servers alike.
//
// # How rights are decided
//
// A user has grants. Each gives a role on the tables that match a pattern, and optionally on only a
// part of them. Rights add up over all grants, and there are no deny rules. The cluster's servers
// and the user root bypass rights and quotas.
package acl
