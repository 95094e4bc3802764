// Package dryname says how the dry run of a request is named. A server that cannot make the dry run does not know that
// name, and so never executes the request by mistake.
package dryname

const (
	// CallSuffix follows the name of an RPC.
	CallSuffix = "_DRY_RUN"
	// CommandPrefix precedes the name of a text command.
	CommandPrefix = "dry-run:"
)
