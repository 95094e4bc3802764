package auth

import (
	"github.com/arionkv/arion/auth/acl"
	"github.com/arionkv/arion/auth/needs"
	"github.com/arionkv/arion/auth/quota"
	"github.com/arionkv/arion/auth/secrets"
)

// Former names of what has moved into the packages below.
type (
	Rights      = acl.Rights
	Rules       = acl.Rules
	User        = acl.User
	Granted     = acl.Granted
	Change      = acl.Change
	Role        = acl.Role
	Privilege   = acl.Privilege
	Provider    = acl.Provider
	Quota       = acl.Quota
	QuotaChange = acl.QuotaChange
	Parts       = acl.Parts
	Refusal     = acl.Refusal
	Need        = needs.Need
	Scope       = needs.Scope
	Meter       = quota.Meter
)

const (
	Read             = acl.Read
	Write            = acl.Write
	Create           = acl.Create
	Drop             = acl.Drop
	List             = acl.List
	Metadata         = acl.Metadata
	Control          = acl.Control
	Grant            = acl.Grant
	Anonymous        = acl.Anonymous
	MaxUsers         = acl.MaxUsers
	MaxRoles         = acl.MaxRoles
	ExternalUser     = acl.ExternalUser
	ExternalGroup    = acl.ExternalGroup
	DoGrant          = acl.DoGrant
	DoRevoke         = acl.DoRevoke
	DoFrom           = acl.DoFrom
	DoPassword       = acl.DoPassword
	DoAddToken       = acl.DoAddToken
	DoDropTokens     = acl.DoDropTokens
	DoDropUser       = acl.DoDropUser
	DoSetRole        = acl.DoSetRole
	DoDropRole       = acl.DoDropRole
	DoAdd            = acl.DoAdd
	DoCreateUser     = acl.DoCreateUser
	DoNeedUser       = acl.DoNeedUser
	DoCreateRole     = acl.DoCreateRole
	DoRoleFrom       = acl.DoRoleFrom
	DoQuota          = acl.DoQuota
	DoAddPrivileges  = acl.DoAddPrivileges
	DoDropPrivileges = acl.DoDropPrivileges
	DoProvider       = acl.DoProvider
	DoAll            = acl.DoAll
	ForNodes         = needs.ForNodes
	ForAll           = needs.ForAll
	OnTable          = needs.OnTable
	OnCluster        = needs.OnCluster
	OnServer         = needs.OnServer
	ByCommand        = needs.ByCommand
)

var (
	BuiltIn        = acl.BuiltIn
	AerospikeRoles = acl.AerospikeRoles
	ErrNoUser      = acl.ErrNoUser
	ErrUserExists  = acl.ErrUserExists
	ErrNoRole      = acl.ErrNoRole
	ErrRoleExists  = acl.ErrRoleExists
	ErrBuiltIn     = acl.ErrBuiltIn
	ErrRefused     = acl.ErrRefused
	ParseRights    = acl.ParseRights
	ParseRules     = acl.ParseRules
	ParseChange    = acl.ParseChange
	ParseNetwork   = acl.ParseNetwork
	ReadableParts  = acl.ReadableParts
	ErrUnproven    = secrets.ErrUnproven
	Credential     = secrets.Credential
	HashPassword   = secrets.HashPassword
	HashCredential = secrets.HashCredential
	NewToken       = secrets.NewToken
	HashToken      = secrets.HashToken
	TokenID        = secrets.TokenID
	Bearer         = secrets.Bearer
	Basic          = secrets.Basic
	Calls          = needs.Calls
	Command        = needs.Command
	Path           = needs.Path
	ConsolePath    = needs.ConsolePath
)
