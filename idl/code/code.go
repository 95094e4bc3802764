// Package code keeps the former import path of idl/pegasus/code working. Every name is an alias, so
// values from either package compare equal.
//
// Deprecated: import github.com/arionkv/arion/idl/pegasus/code.
package code

import "github.com/arionkv/arion/idl/pegasus/code"

type (
	// Code is the outcome of a call.
	Code = code.Code
	// Class indicates how a caller should react to a Code.
	Class = code.Class
	// Status is the storage engine's result, which is included in the reply to a data request.
	Status = code.Status
	// Error is a Code with the server's explanation.
	Error = code.Error
)

// Errorf returns an *Error with a formatted hint.
func Errorf(c Code, format string, args ...any) error { return code.Errorf(c, format, args...) }

// Of returns the Code that err carries.
func Of(err error) Code { return code.Of(err) }

// Parse looks up a Code by its name on the wire.
func Parse(name string) (Code, bool) { return code.Parse(name) }

// The classes.
const (
	ClassOK             = code.ClassOK
	ClassPermanent      = code.ClassPermanent
	ClassRetryHere      = code.ClassRetryHere
	ClassRetryElsewhere = code.ClassRetryElsewhere
	ClassUnknownOutcome = code.ClassUnknownOutcome
)

// The storage statuses.
const (
	StatusOK                 = code.StatusOK
	StatusNotFound           = code.StatusNotFound
	StatusCorruption         = code.StatusCorruption
	StatusNotSupported       = code.StatusNotSupported
	StatusInvalidArgument    = code.StatusInvalidArgument
	StatusIOError            = code.StatusIOError
	StatusMergeInProgress    = code.StatusMergeInProgress
	StatusIncomplete         = code.StatusIncomplete
	StatusShutdownInProgress = code.StatusShutdownInProgress
	StatusTimedOut           = code.StatusTimedOut
	StatusAborted            = code.StatusAborted
	StatusBusy               = code.StatusBusy
	StatusExpired            = code.StatusExpired
	StatusTryAgain           = code.StatusTryAgain
)

// The codes.
const (
	OK                         = code.OK
	Unknown                    = code.Unknown
	ServiceNotFound            = code.ServiceNotFound
	ServiceAlreadyRunning      = code.ServiceAlreadyRunning
	IOPending                  = code.IOPending
	Timeout                    = code.Timeout
	ServiceNotActive           = code.ServiceNotActive
	Busy                       = code.Busy
	NetworkInitFailed          = code.NetworkInitFailed
	ForwardToOthers            = code.ForwardToOthers
	ObjectNotFound             = code.ObjectNotFound
	HandlerNotFound            = code.HandlerNotFound
	LearnFileFailed            = code.LearnFileFailed
	GetLearnStateFailed        = code.GetLearnStateFailed
	InvalidVersion             = code.InvalidVersion
	InvalidParameters          = code.InvalidParameters
	CapacityExceeded           = code.CapacityExceeded
	InvalidState               = code.InvalidState
	InactiveState              = code.InactiveState
	NotEnoughMember            = code.NotEnoughMember
	FileOperationFailed        = code.FileOperationFailed
	HandleEOF                  = code.HandleEOF
	WrongChecksum              = code.WrongChecksum
	InvalidData                = code.InvalidData
	InvalidHandle              = code.InvalidHandle
	IncompleteData             = code.IncompleteData
	VersionOutdated            = code.VersionOutdated
	PathNotFound               = code.PathNotFound
	PathAlreadyExist           = code.PathAlreadyExist
	AddressAlreadyUsed         = code.AddressAlreadyUsed
	StateFreezed               = code.StateFreezed
	LocalAppFailure            = code.LocalAppFailure
	BindIOCPFailed             = code.BindIOCPFailed
	NetworkStartFailed         = code.NetworkStartFailed
	NotImplemented             = code.NotImplemented
	CheckpointFailed           = code.CheckpointFailed
	WrongTiming                = code.WrongTiming
	NoNeedOperate              = code.NoNeedOperate
	Corruption                 = code.Corruption
	TryAgain                   = code.TryAgain
	ClusterNotFound            = code.ClusterNotFound
	ClusterAlreadyExist        = code.ClusterAlreadyExist
	ServiceAlreadyExist        = code.ServiceAlreadyExist
	Injected                   = code.Injected
	ReplicationFailure         = code.ReplicationFailure
	AppExist                   = code.AppExist
	AppNotExist                = code.AppNotExist
	BusyCreating               = code.BusyCreating
	BusyDropping               = code.BusyDropping
	NetworkFailure             = code.NetworkFailure
	UnderRecovery              = code.UnderRecovery
	OperationDisabled          = code.OperationDisabled
	Expired                    = code.Expired
	LockAlreadyExist           = code.LockAlreadyExist
	HoldByOthers               = code.HoldByOthers
	RecursiveLock              = code.RecursiveLock
	NoOwner                    = code.NoOwner
	NodeAlreadyExist           = code.NodeAlreadyExist
	InconsistentState          = code.InconsistentState
	ArrayIndexOutOfRange       = code.ArrayIndexOutOfRange
	AppDropped                 = code.AppDropped
	ZookeeperOperation         = code.ZookeeperOperation
	ChildRegistered            = code.ChildRegistered
	IngestionFailed            = code.IngestionFailed
	Unauthenticated            = code.Unauthenticated
	KRB5Internal               = code.KRB5Internal
	SASLInternal               = code.SASLInternal
	SASLIncomplete             = code.SASLIncomplete
	ACLDeny                    = code.ACLDeny
	Splitting                  = code.Splitting
	ParentPartitionMisused     = code.ParentPartitionMisused
	ChildNotReady              = code.ChildNotReady
	DiskInsufficient           = code.DiskInsufficient
	LearnerNotFound            = code.LearnerNotFound
	DirNotEmpty                = code.DirNotEmpty
	FSInternal                 = code.FSInternal
	IgnoreBadData              = code.IgnoreBadData
	MockInternal               = code.MockInternal
	RetryExhausted             = code.RetryExhausted
	SyncRangerPoliciesFailed   = code.SyncRangerPoliciesFailed
	RangerParseACL             = code.RangerParseACL
	RangerPoliciesNoNeedUpdate = code.RangerPoliciesNoNeedUpdate
	RDBCorruption              = code.RDBCorruption
	DiskIOError                = code.DiskIOError
	CurlFailed                 = code.CurlFailed
	DupExist                   = code.DupExist
	HTTPError                  = code.HTTPError
	NotMatched                 = code.NotMatched
	SessionReset               = code.SessionReset
	ThreadInterrupted          = code.ThreadInterrupted
)
